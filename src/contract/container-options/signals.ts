// Parses signals as Docker writes them: a number, a name with or without "SIG", or a real-time signal such as RTMIN+3.

/** In the order of their numbers on x86 and ARM Linux, starting at 1: signal(7). */
const NAMES = (
  "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT " +
  "CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS"
).split(" ");
const ALIASES: Readonly<Record<string, string>> = { IOT: "ABRT", CLD: "CHLD", POLL: "IO" };
/** glibc reserves signals 32 and 33. */
const RTMIN = 34;
const RTMAX = 64;

/** Returns the signal's number, or undefined if the text names no signal. */
export function parseSignal(text: string): number | undefined {
  const name = text.trim().toUpperCase().replace(/^SIG/, "");
  if (/^\d+$/.test(name)) return inRange(Number(name), 1);
  const [, base, offset = "0"] = /^RT(MIN|MAX)([+-]\d+)?$/.exec(name) ?? [];
  if (base !== undefined) return inRange((base === "MIN" ? RTMIN : RTMAX) + Number(offset), RTMIN);
  return inRange(NAMES.indexOf(ALIASES[name] ?? name) + 1, 1);
}

function inRange(signal: number, min: number): number | undefined {
  return signal >= min && signal <= RTMAX ? signal : undefined;
}
