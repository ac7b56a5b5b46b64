// The stdio streams of a process that is attached to the agent.

import type { ChildProcess } from "node:child_process";
import { readlink } from "node:fs/promises";
import { PassThrough, type Readable, type Writable } from "node:stream";
import { run } from "../../programs/run.ts";
import { type ContainerStreams, RuntimeFailure, type TerminalSize } from "../../runtime.ts";
import { readStat } from "../proc.ts";

export interface AttachedPipes {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
}

/** Call immediately after spawning: unread output is discarded when a process exits, unless it is piped. */
export function attachPipes({ stdin, stdout, stderr }: ChildProcess): AttachedPipes {
  if (stdin === null || stdout === null || stderr === null) {
    throw new RuntimeFailure("launch-failed", "the process has no stdio streams");
  }
  // The process may exit before all input is written.
  stdin.on("error", () => undefined);
  return { stdin, stdout: stdout.pipe(new PassThrough()), stderr: stderr.pipe(new PassThrough()) };
}

/** @param pid the command, whose shim's stdin is the terminal if it has one */
export function attachedStreams(
  { stdin, stdout, stderr }: AttachedPipes,
  pid: number,
  hasTerminal: boolean,
): ContainerStreams {
  if (!hasTerminal) return { stdin, stdout, stderr, resize: async () => undefined };
  stderr.resume();
  return { stdin, stdout, stderr: null, resize: (size) => resize(pid, size) };
}

/**
 * Resizes the terminal with stty, which also sends SIGWINCH to its programs.
 * @param pid the command. It can make any device its own stdin, so the terminal is taken from its parent, the shim.
 */
export async function resize(pid: number, { rows, columns }: TerminalSize): Promise<void> {
  const shim = (await readStat(pid))?.parent ?? 0;
  const terminal = shim > 1 ? await readlink(`/proc/${shim}/fd/0`).catch(() => "") : "";
  if (!/^\/dev\/pts\/\d+$/.test(terminal)) return;
  const args = ["-F", terminal, "rows", String(rows), "cols", String(columns)];
  await run(["stty", ...args]).catch(() => undefined);
}
