// Starts processes through bin/tepui.mjs, which sets a master's V8 flags. These flags only take effect at process
// start.
import { join } from "node:path";

const LAUNCHER = join(import.meta.dirname, "..", "..", "bin", "tepui.mjs");
/** A flag that only the launcher sets, and only for masters. */
const OF_MASTERS = "--no-allocation-site-pretenuring";
/**
 * Flags that child processes must not inherit. An agent with --disable-sigusr1 could not be shut down by that signal.
 */
const FOR_THIS_COMMAND: ReadonlySet<string> = new Set(["--disable-sigusr1"]);

/**
 * Returns the program and arguments that precede the arguments of a new `tepui` process.
 * @param nodeFlags override the launcher's flags
 * @param launcher the launcher of another installation
 */
export function launcherCommand(
  nodeFlags: readonly string[] = process.execArgv,
  launcher: string = LAUNCHER,
): readonly string[] {
  return ["env", ...Object.entries(sameNode(nodeFlags)).map((pair) => pair.join("=")), launcher];
}

/** Re-executes a master through the launcher if it was started without it and this Node supports execve. */
export function relaunchMaster(words: readonly string[]): void {
  if (words[0] !== "master" || process.execArgv.includes(OF_MASTERS)) return;
  // execve would lose the IPC channel to the parent.
  if (process.execve === undefined || process.send !== undefined) return;
  process.execve("/bin/sh", ["sh", LAUNCHER, ...words], { ...process.env, ...sameNode(process.execArgv) });
}

function sameNode(flags: readonly string[]): Readonly<Record<string, string>> {
  const passedOn = flags.filter((flag) => !FOR_THIS_COMMAND.has(flag));
  return { TEPUI_NODE: process.execPath, TEPUI_NODE_FLAGS: passedOn.join(" ") };
}
