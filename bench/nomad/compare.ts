// Runs both clusters side by side and reports the tables. main.ts starts it in closed namespaces.
import { networkInterfaces } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { assert } from "../../src/kernel/assert.ts";
import type { MachineUsage } from "../arrays/machine.ts";
import { cpuMs, megabytes } from "../startup/usage.ts";
import { report } from "../suite/benchmark.ts";
import { type Cell, cost, reference, type Target } from "../suite/table.ts";
import { startNomad } from "./nomad-side.ts";
import type { Side } from "./side.ts";
import { startTepui } from "./tepui-side.ts";

export interface Comparison {
  readonly parts: readonly ("idle" | "tasks")[];
  readonly settleSeconds: number;
  readonly idleSeconds: number;
  readonly tasks: number;
  readonly directory: string;
  /** The paths of the programs. */
  readonly nomad: string;
  readonly tepui: string;
}

/** Tepui's figure and Nomad's. */
type Pair = readonly [number, number];

const COLUMNS = ["Tepui", "Nomad", "Ratio"];

assert(Object.keys(networkInterfaces()).join() === "lo", "Nomad may run only in a closed network namespace");
const options = JSON.parse(process.argv[2] ?? "") as Comparison;
console.error("starting both clusters");
const [tepui, nomad] = await Promise.all([
  startTepui(options.tepui, options.directory),
  startNomad(options.nomad, options.directory),
]);
if (options.parts.includes("idle")) await compareIdle();
if (options.parts.includes("tasks")) await compareTasks();
process.exit();

async function compareIdle(): Promise<void> {
  console.error(`idle for ${options.settleSeconds + options.idleSeconds} s`);
  await sleep(options.settleSeconds * 1_000);
  const [before, startedAt] = [totals(cpuMs), performance.now()];
  await sleep(options.idleSeconds * 1_000);
  const [after, elapsedMs] = [totals(cpuMs), performance.now() - startedAt];
  const percent = (side: 0 | 1) => (100 * (after[side] - before[side])) / elapsedMs;
  const cpu: Pair = [percent(0), percent(1)];
  const memory = (field: Parameters<typeof megabytes>[1]) => totals((pid) => megabytes(pid, field));
  const rss = memory("Rss");
  report({
    id: "nomad-idle",
    columns: ["Three idle servers, in total", ...COLUMNS],
    rows: [
      row("CPU, share of one core", cpu, "%"),
      row("resident memory (RSS)", rss, "MB"),
      row("proportional memory (PSS)", memory("Pss"), "MB"),
      row("anonymous memory", memory("Anonymous"), "MB"),
    ],
    targets: [
      target("idle masters: CPU, against Nomad", cpu, 0.3),
      target("idle masters: RSS, against Nomad", rss, 0.8),
    ],
  });
}

async function compareTasks(): Promise<void> {
  console.error(`starting ${options.tasks} tasks on each side`);
  const [ours, theirs] = [await tepui.runTasks(options.tasks), await nomad.runTasks(options.tasks)];
  const seconds: Pair = [ours.seconds, theirs.seconds];
  const busy = ({ busyMs, idleMs }: MachineUsage) => reference((100 * busyMs) / (busyMs + idleMs), "%");
  report({
    id: "nomad-tasks",
    columns: ["One agent", ...COLUMNS],
    rows: [
      row(`until ${options.tasks} tasks run`, seconds, "s"),
      row("machine's CPU time per task", [ours.busyMs / options.tasks, theirs.busyMs / options.tasks], "ms"),
      ["cores busy", busy(ours), busy(theirs), ""],
    ],
  });
}

function totals(measure: (pid: number) => number): Pair {
  const total = ({ pids }: Side) => pids.reduce((sum, pid) => sum + measure(pid), 0);
  return [total(tepui), total(nomad)];
}

function row(label: string, [ours, theirs]: Pair, unit: string): readonly Cell[] {
  return [label, cost(ours, unit), reference(theirs, unit), cost(ours / theirs, "×")];
}

function target(name: string, [ours, theirs]: Pair, bound: number): Target {
  return { name, figure: cost(ours / theirs, "×"), bound };
}
