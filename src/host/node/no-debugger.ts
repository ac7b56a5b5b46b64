// SIGUSR1 makes Node open its debugger to every user on the machine. bin/tepui.mjs prevents that with
// `--disable-sigusr1`. This file covers agents, which must receive the signal, and processes that start without the launcher.
import inspector from "node:inspector";

const ignore = (): void => undefined;

/**
 * @param handlesSignal the process uses SIGUSR1. Until it installs its handler, the signal terminates it, which is the
 * POSIX default. Other processes ignore the signal.
 */
export function disableSignalDebugger(handlesSignal: boolean): void {
  process.on("SIGUSR1", ignore);
  // Removing the last listener restores the operating system's default action, not Node's.
  if (handlesSignal) process.off("SIGUSR1", ignore);
  if (
    [...process.execArgv, process.env.NODE_OPTIONS ?? ""].some((flag) =>
      /--(inspect(-brk|-wait)?(=|$)|disable-sig)/.test(flag),
    )
  )
    return;
  replayEarlySignal();
  setImmediate(replayEarlySignal);
}

/** A signal that arrived before our code ran has opened the debugger. Close it and raise the signal again. */
function replayEarlySignal(): void {
  if (inspector.url() === undefined) return;
  inspector.close();
  process.off("SIGUSR1", ignore);
  process.kill(process.pid, "SIGUSR1");
}
