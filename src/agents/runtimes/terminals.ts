// Container terminals, and inputs without a terminal, that outlive the agent.
// Each has a directory with an input FIFO, which the terminal's owner keeps
// open and attached clients write to, and a marker file that is created once all output has been flushed to the
// sandbox.
import { constants, existsSync, openSync } from "node:fs";
import { rm } from "node:fs/promises";
import { Socket } from "node:net";
import { join } from "node:path";
import type { Writable } from "node:stream";
import { delay } from "../../kernel/concurrency/timers.ts";
import type { Clock } from "../../kernel/ports.ts";
import { unless } from "../expected-errors.ts";
import { SETTLE_POLL_MS, TERMINAL_FLUSH_TIMEOUT_MS } from "./limits.ts";
import { createFifos } from "./pipes.ts";

export interface TerminalFiles {
  readonly inputFifo: string;
  readonly flushed: string;
}

export function terminalFiles(dir: string): TerminalFiles {
  return { inputFifo: join(dir, "keyboard"), flushed: join(dir, "shown") };
}

/** @param dir absolute path; created if missing */
export async function createTerminalFiles(dir: string): Promise<TerminalFiles> {
  const files = terminalFiles(dir);
  await createFifos(dir, [files.inputFifo]);
  return files;
}

export async function removeTerminalFiles(dir: string): Promise<void> {
  await rm(dir, { recursive: true, force: true });
}

/** Returns undefined if there is no open terminal. Closing the stream does not close the terminal. */
export function openTerminalInput(dir: string): Writable | undefined {
  const flags = constants.O_WRONLY | constants.O_NONBLOCK;
  // Fails with ENXIO if the FIFO has no reader.
  const fd = unless(["ENOENT", "ENXIO"], () => openSync(terminalFiles(dir).inputFifo, flags));
  if (fd === undefined) return undefined;
  // The terminal may close before all input is read.
  return new Socket({ fd, readable: false, writable: true }).on("error", () => undefined);
}

/** Resolves when an exited container's terminal output has been flushed to its sandbox, or after a timeout. */
export async function waitUntilFlushed(dir: string, clock: Clock): Promise<void> {
  const { inputFifo, flushed } = terminalFiles(dir);
  if (!existsSync(inputFifo)) return;
  for (let waitedMs = 0; waitedMs < TERMINAL_FLUSH_TIMEOUT_MS; waitedMs += SETTLE_POLL_MS) {
    if (existsSync(flushed)) return;
    await delay(clock, SETTLE_POLL_MS);
  }
}
