// Starts processes through bin/tepui.mjs, which sets a master's V8 flags. These flags only take effect at process
// start.
import { join } from "node:path";

export const LAUNCHER = join(import.meta.dirname, "..", "..", "bin", "tepui.mjs");
/** A flag that only the launcher sets, and only for masters. */
const MASTER_MARKER_FLAG = "--no-allocation-site-pretenuring";
/**
 * Flags that child processes must not inherit. An agent with --disable-sigusr1 could not be shut down by that signal.
 */
const NOT_INHERITED: ReadonlySet<string> = new Set(["--disable-sigusr1"]);

/**
 * Returns the program and arguments that precede the arguments of a new `tepui` process.
 * @param nodeFlags override the launcher's flags
 * @param launcher the launcher of another installation
 */
export function launcherCommand(
  nodeFlags: readonly string[] = process.execArgv,
  launcher: string = LAUNCHER,
): readonly string[] {
  return ["env", ...Object.entries(nodeEnvironment(nodeFlags)).map((pair) => pair.join("=")), launcher];
}

/** Re-executes a master through the launcher if it was started without it and this Node supports execve. */
export function relaunchMaster(args: readonly string[]): void {
  if (args[0] !== "master" || process.execArgv.includes(MASTER_MARKER_FLAG)) return;
  // execve would lose the IPC channel to the parent.
  if (process.execve === undefined || process.send !== undefined) return;
  process.execve("/bin/sh", ["sh", LAUNCHER, ...args], {
    ...process.env,
    ...nodeEnvironment(process.execArgv),
  });
}

function nodeEnvironment(flags: readonly string[]): Readonly<Record<string, string>> {
  const inherited = flags.filter((flag) => !NOT_INHERITED.has(flag));
  return { TEPUI_NODE: process.execPath, TEPUI_NODE_FLAGS: inherited.join(" ") };
}
