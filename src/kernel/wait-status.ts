// Formats wait(2) statuses as they appear in Mesos' status updates: `Command exited with status 3`.

const signalNames: Readonly<Record<number, string>> = {
  1: "Hangup",
  2: "Interrupt",
  3: "Quit",
  4: "Illegal instruction",
  5: "Trace/breakpoint trap",
  6: "Aborted",
  7: "Bus error",
  8: "Floating point exception",
  9: "Killed",
  10: "User defined signal 1",
  11: "Segmentation fault",
  12: "User defined signal 2",
  13: "Broken pipe",
  14: "Alarm clock",
  15: "Terminated",
  16: "Stack fault",
  24: "CPU time limit exceeded",
  25: "File size limit exceeded",
  31: "Bad system call",
};

const SIGNAL_BITS = 0x7f;
const CORE_DUMPED = 0x80;

/** @param waitStatus exit code × 256, or the terminating signal's number, plus 128 if it dumped core */
export function describeWaitStatus(waitStatus: number): string {
  const signal = waitStatus & SIGNAL_BITS;
  if (signal === 0) return `exited with status ${(waitStatus >> 8) & 0xff}`;
  const core = waitStatus & CORE_DUMPED ? " (core dumped)" : "";
  return `terminated with signal ${signalNames[signal] ?? `Unknown signal ${signal}`}${core}`;
}

const SIGNAL_EXIT_CODE_BASE = 128;

/** Converts a wait status to the exit code that a shell would report. */
export function toShellExitCode(waitStatus: number): number {
  const signal = waitStatus & SIGNAL_BITS;
  return signal === 0 ? (waitStatus >> 8) & 0xff : SIGNAL_EXIT_CODE_BASE + signal;
}

/** @param name as `describeWaitStatus` writes it */
export function exitCodeOfSignal(name: string): number | undefined {
  const known = Object.keys(signalNames).find((number) => signalNames[Number(number)] === name);
  const number = known ?? /^Unknown signal (\d+)$/.exec(name)?.[1];
  return number === undefined ? undefined : SIGNAL_EXIT_CODE_BASE + Number(number);
}

export function isSignaled(waitStatus: number): boolean {
  return (waitStatus & SIGNAL_BITS) !== 0;
}
