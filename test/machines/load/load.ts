// Continuous requests and name lookups. Each client prints a line for each attempt: its target, then `ok` or the error.
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { promisify } from "node:util";
import { eventually } from "../../support/cluster.ts";
import { ensurePrograms } from "../../support/programs.ts";
import type { Machine } from "../machine.ts";

const run = promisify(execFile);
const SUCCESSES_MIN = 3;
const TIMEOUT_MS = 60_000;

/** It runs until its machine is powered off. */
export interface Load {
  /** Waits until every target has succeeded a few more times, and returns the failures since the previous call. */
  failures(): Promise<readonly string[]>;
}

/** @param urls `http://…` for a connection per request, or `echo://host:port` for one connection to an echo server */
export function startRequests(machine: Machine, urls: readonly string[]): Load {
  return startLoad(machine, "request", [process.execPath, join(import.meta.dirname, "requests.ts")], urls);
}

/** Builds the static programs `glibc`, `musl` and `go` in the directory. */
export async function buildResolvers(directory: string): Promise<void> {
  await ensurePrograms(["musl-gcc"]);
  const options = { cwd: import.meta.dirname, env: { ...process.env, CGO_ENABLED: "0" } };
  await run("gcc", ["-static", "-o", join(directory, "glibc"), "lookups.c"], options);
  await run("musl-gcc", ["-static", "-o", join(directory, "musl"), "lookups.c"], options);
  await run("go", ["build", "-o", join(directory, "go"), "lookups.go"], options);
}

/** Runs a program of `buildResolvers` with the network and the resolv.conf of the container that has this process. */
export async function startLookups(
  { machine, pid }: { readonly machine: Machine; readonly pid: string },
  program: string,
  names: readonly string[],
): Promise<Load> {
  const copy = `/tmp/${program.split("/").at(-1)}`;
  await machine.run(`cp ${program} /proc/${pid}/root${copy}`);
  return startLoad(machine, `${copy} in ${pid}`, ["nsenter", "-t", pid, "--net", "--mount", copy], names);
}

function startLoad(
  machine: Machine,
  label: string,
  command: readonly string[],
  targets: readonly string[],
): Load {
  const client = machine.start(`load-${randomUUID()}`, [...command, ...targets]);
  const linesFrom = (start: number) => client.log().split("\n").slice(start, -1);
  let reported = 0;
  return {
    async failures() {
      const start = linesFrom(0).length;
      const hasSucceeded = () => {
        const lines = linesFrom(start);
        return targets.every((each) => lines.filter((line) => line === `${each} ok`).length >= SUCCESSES_MIN);
      };
      await eventually("successes", hasSucceeded, TIMEOUT_MS).catch(() => {
        throw new Error(
          `${machine.hostname}: ${label} keeps failing:\n${[...new Set(linesFrom(start))].join("\n")}`,
        );
      });
      const lines = linesFrom(reported);
      reported += lines.length;
      return lines
        .filter((line) => !line.endsWith(" ok"))
        .map((line) => `${machine.hostname}: ${label}: ${line}`);
    },
  };
}
