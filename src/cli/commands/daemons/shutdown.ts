// Shuts down a server process. A signal starts a deadline, at which the process exits even if it is still waiting for
// something. This is safe because every server recovers from a crash at any point.
import { SHUTDOWN_MS_MAX, SHUTDOWN_STARTING_MS_MAX } from "../../limits.ts";
import { printNotice } from "../../output/terminal.ts";
import { untilStopped } from "../../stop-signal.ts";

export interface Shutdown {
  /** Call it when startup is complete. */
  requested(): ReturnType<typeof untilStopped>;
  /** Exits with code 0, although open handles would keep the process alive. */
  exit(): never;
}

/** Call it first: a signal that arrives during startup is not lost. */
export function watchShutdown(): Shutdown {
  let hasStarted = false;
  const requested = untilStopped();
  // Only signals start the deadline: an agent whose parent has died takes the time to kill its tasks.
  const startDeadline = (): void => {
    setTimeout(() => hasStarted || timeOut("SHUTDOWN_STARTING_MS_MAX"), SHUTDOWN_STARTING_MS_MAX);
    setTimeout(() => timeOut("SHUTDOWN_MS_MAX"), SHUTDOWN_MS_MAX);
  };
  process.once("SIGTERM", startDeadline).once("SIGINT", startDeadline);
  return {
    requested() {
      hasStarted = true;
      return requested;
    },
    exit: () => (isResolving() ? exitWithoutJoining() : process.exit()),
  };
}

function timeOut(limit: string): never {
  printNotice(`shutdown timed out (${limit}); exiting now`);
  return exitWithoutJoining();
}

function isResolving(): boolean {
  return process.getActiveResourcesInfo().includes("GetAddrInfoReqWrap");
}

/**
 * `process.exit` joins all threads, and one in getaddrinfo(3) blocks until the resolver gives up. Replacing the process ends them
 * at once, and so does a signal. The listener runs last, after the logger has flushed.
 */
function exitWithoutJoining(): never {
  process.once("exit", () => {
    process.execve?.("/bin/sh", ["sh", "-c", `exit ${process.exitCode ?? 0}`], {});
    process.removeAllListeners("SIGTERM").kill(process.pid, "SIGTERM");
  });
  return process.exit();
}
