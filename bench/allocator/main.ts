// Benchmarks the allocator on Mesos' published grid and compares it with Mesos. Each cell runs in its own process. The
// table goes to stdout and progress to stderr.
//
// Cases: adding all agents; a cycle with all agents free, all declined, or 99% used; a cycle after one task finishes;
// the longest slice while offering all agents; memory with all agents declined.
//
// Usage: npm run bench:allocator -- [--grid] [--agents N,...] [--frameworks N,...]
//          [--resources regular,shared,mixed] [--roles N,...] [--runs N] [--json]
// --grid runs the whole grid, which is also the default.
import { parseArgs } from "node:util";
import { bytesNeeded, type CellResults } from "./cases.ts";
import { CellProcess } from "./cell-process.ts";
import type { Cell, ResourceKind } from "./clusters.ts";
import type { Timing } from "./measure.ts";
import { type MesosResults, mesosResults } from "./mesos.ts";

const KINDS: readonly ResourceKind[] = ["regular", "shared", "mixed"];
const CASES = ["addAll", "allFree", "declined", "full", "oneFreed"] as const;
const TITLES = [
  "agents × frameworks",
  "resources",
  "roles",
  "add all",
  "all free",
  "declined",
  "99 % full",
  "one task finished",
  "longest slice",
  "longest slice, cold",
  "slices",
  "memory, all declined",
];

const GRID = {
  agents: "1000,10000,20000,50000",
  frameworks: "1,50,200,1000,2000,6000",
  resources: KINDS.join(","),
};

const { values } = parseArgs({
  options: {
    grid: { type: "boolean", default: false },
    agents: { type: "string" },
    frameworks: { type: "string" },
    resources: { type: "string" },
    roles: { type: "string", default: "1" },
    runs: { type: "string", default: "5" },
    json: { type: "boolean", default: false },
  },
});

function parseNumbers(text: string): number[] {
  return text.split(",").map((part) => {
    const number = Number(part);
    if (!Number.isSafeInteger(number) || number < 1) throw new Error(`not a positive integer: ${part}`);
    return number;
  });
}

function parseKinds(text: string): ResourceKind[] {
  return text.split(",").map((part) => {
    const kind = KINDS.find((candidate) => candidate === part);
    if (kind === undefined) throw new Error(`--resources must be one of ${KINDS.join(", ")}, not ${part}`);
    return kind;
  });
}

function* cells(): Generator<Cell> {
  const chosen = values.grid ? GRID : { ...GRID, ...values };
  for (const roles of parseNumbers(values.roles)) {
    for (const resources of parseKinds(chosen.resources)) {
      for (const agents of parseNumbers(chosen.agents)) {
        for (const frameworks of parseNumbers(chosen.frameworks))
          yield { agents, frameworks, resources, roles };
      }
    }
  }
}

/** Mesos was only measured with one role and regular resources. */
function rowOf(cell: Cell, results: CellResults): readonly string[] {
  const isMeasured = cell.roles === 1 && cell.resources === "regular";
  const mesos = isMeasured ? mesosResults(cell.agents, cell.frameworks) : {};
  return [
    ...nameOf(cell),
    ...CASES.map((name) => formatTiming(results[name], name === "oneFreed" ? undefined : mesos[name])),
    rounded(results.longestSlice),
    rounded(results.longestCold),
    String(results.slices),
    formatMemory(cell, results, mesos),
  ];
}

function nameOf(cell: Cell): readonly string[] {
  return [`${cell.agents} × ${cell.frameworks}`, cell.resources, String(cell.roles)];
}

function formatTiming(timing: Timing | null, mesos: number | undefined): string {
  if (timing === null) return "does not fit in memory";
  const tepui = `${rounded(timing.cpu)} (${rounded(timing.wall)})`;
  return mesos === undefined ? tepui : `${tepui} : ${mesos} = ${ratio(timing.cpu, mesos)}`;
}

function formatMemory(cell: Cell, { memoryGiB }: CellResults, { memoryGiB: mesos }: MesosResults): string {
  if (memoryGiB === null) return `about ${(bytesNeeded(cell) / 2 ** 30).toFixed(0)} GiB, does not fit`;
  const tepui = `${memoryGiB.toFixed(3)} GiB`;
  return mesos === undefined ? tepui : `${tepui} : ${mesos} = ${ratio(memoryGiB, mesos)}`;
}

function ratio(tepui: number, mesos: number): string {
  return (tepui / mesos).toPrecision(2);
}

function rounded(millis: number): string {
  return millis < 10 ? millis.toFixed(2) : millis.toFixed(0);
}

function progress(text: string): void {
  process.stderr.write(`${text}\n`);
}

function printRow(columns: readonly string[]): void {
  console.log(`| ${columns.join(" | ")} |`);
}

const running = new CellProcess();
for (const [signal, code] of [
  ["SIGINT", 130],
  ["SIGTERM", 143],
] as const) {
  process.on(signal, () => {
    running.stop();
    progress("stopped; the cells above are complete");
    process.exit(code);
  });
}

const all = [...cells()];
if (!values.json) {
  console.log("Medians in milliseconds: CPU time (wall time) : Mesos' wall time = ratio.\n");
  printRow(TITLES);
  printRow(TITLES.map(() => "---"));
}
for (const [index, cell] of all.entries()) {
  const started = performance.now();
  const results = await running.measure(cell, Math.max(1, Number(values.runs)));
  const mesos = mesosResults(cell.agents, cell.frameworks);
  if (values.json) console.log(JSON.stringify({ ...cell, ...results, mesos }));
  else if ("problem" in results) printRow([...nameOf(cell), results.problem]);
  else printRow(rowOf(cell, results));
  const seconds = ((performance.now() - started) / 1_000).toFixed(0);
  progress(`cell ${index + 1} of ${all.length}: ${nameOf(cell).join(", ")} took ${seconds} s`);
}
