// Measures one cell in a child process, with time and memory limits.
import { type ChildProcess, spawn } from "node:child_process";
import { freemem } from "node:os";
import { fileURLToPath } from "node:url";
import type { CellResults } from "./cases.ts";
import type { Cell } from "./clusters.ts";

/** The fraction of free memory that a cell may use. */
const MEMORY_SHARE = 0.8;
const MIB = 2 ** 20;
const CELL_MS_MAX = 30 * 60 * 1_000;

/** The reason why a cell produced no results. */
export interface CellFailure {
  readonly problem: string;
}

export class CellProcess {
  #child: ChildProcess | null = null;

  measure(cell: Cell, runs: number): Promise<CellResults | CellFailure> {
    const bytesMax = freemem() * MEMORY_SHARE;
    const script = fileURLToPath(new URL("cell.ts", import.meta.url));
    const heap = `--max-old-space-size=${Math.floor(bytesMax / MIB)}`;
    const request = JSON.stringify({ cell, runs, bytesMax });
    const child = spawn(process.execPath, [heap, script, request], { stdio: ["ignore", "pipe", "pipe"] });
    this.#child = child;
    return outcomeOf(child);
  }

  stop(): void {
    this.#child?.kill("SIGKILL");
  }
}

function outcomeOf(child: ChildProcess): Promise<CellResults | CellFailure> {
  let [stdout, stderr, timedOut] = ["", "", false];
  child.stdout?.on("data", (chunk: Buffer) => {
    stdout += chunk.toString();
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    stderr = `${stderr}${chunk.toString()}`.slice(-10_000);
  });
  const timer = setTimeout(() => {
    timedOut = true;
    child.kill("SIGKILL");
  }, CELL_MS_MAX);
  return new Promise((resolve) => {
    child.on("close", (code, signal) => {
      clearTimeout(timer);
      if (code === 0) resolve(JSON.parse(stdout) as CellResults);
      else
        resolve({ problem: timedOut ? "timed out after 30 minutes" : describeFailure(stderr, code, signal) });
    });
  });
}

function describeFailure(stderr: string, code: number | null, signal: NodeJS.Signals | null): string {
  if (stderr.includes("heap out of memory")) return "does not fit in memory";
  const line = stderr.split("\n").find((text) => text.includes("Error"));
  return line ?? `exited with ${signal ?? code}`;
}
