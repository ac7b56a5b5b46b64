// Named pipes (FIFOs) between a container and the agent.
import { constants, openSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { Socket } from "node:net";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { run } from "../programs/run.ts";

export interface NamedPipes {
  readonly stdin: string;
  readonly stdout: string;
  /** Empty with a terminal, which has a single output stream. */
  readonly stderr: string;
}

/** @param dir created if missing */
export async function createPipes(dir: string, hasTerminal: boolean): Promise<NamedPipes> {
  const names = hasTerminal ? ["stdin", "stdout"] : ["stdin", "stdout", "stderr"];
  const paths = names.map((name) => join(dir, name));
  await createFifos(dir, paths);
  const [stdin = "", stdout = "", stderr = ""] = paths;
  return { stdin, stdout, stderr };
}

/**
 * Uses mkfifo(1) from coreutils, because Node cannot create FIFOs.
 * @param dir the directory of the paths; created if missing
 */
export async function createFifos(dir: string, paths: readonly string[]): Promise<void> {
  await mkdir(dir, { recursive: true, mode: 0o700 });
  await run(["mkfifo", "-m", "600", ...paths]);
}

export async function removePipes(dir: string): Promise<void> {
  await rm(dir, { recursive: true, force: true });
}

/** The stream waits for the first writer and ends when the last writer closes the pipe. */
export function readPipe(path: string): Readable {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  return new Socket({ fd, readable: true, writable: false });
}

/** Opens with O_RDWR, which succeeds even without a reader. */
export function writePipe(path: string): Writable {
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  return new Socket({ fd, readable: false, writable: true });
}
