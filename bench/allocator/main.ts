// Benchmarks the allocator on Mesos' published grid and compares it with Mesos. Each cell runs in its own process.
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { cost, reference, type Cell as Value } from "../suite/table.ts";
import type { CellResults } from "./cases.ts";
import { CellProcess } from "./cell-process.ts";
import type { Cell } from "./clusters.ts";
import { mesosResults } from "./mesos.ts";

const CYCLES = ["addAll", "allFree", "declined", "full"] as const;

const options = parseOptions("Measures allocation cycles in CPU time, beside Mesos' recorded times.", {
  cells: ["1000x200,10000x200,50000x6000", "agents x frameworks, separated by commas"],
  resources: ["regular", "some of regular, shared and mixed, separated by commas"],
  roles: [1, "number of roles"],
  runs: [9, "minimum number of runs per case; the first ones include the JIT compiler"],
});

function* cells(): Generator<Cell> {
  for (const resources of selectParts(options.resources, ["regular", "shared", "mixed"]))
    for (const text of options.cells.split(",")) {
      const [, agents, frameworks] = /^\s*([1-9]\d*)\s*x\s*([1-9]\d*)\s*$/i.exec(text) ?? [];
      if (agents === undefined) throw new Error(`--cells needs sizes such as 1000x200, not '${text}'`);
      yield { agents: Number(agents), frameworks: Number(frameworks), resources, roles: options.roles };
    }
}

function nameOf({ agents, frameworks, resources }: Cell): string {
  const kind = resources === "regular" ? "" : `, ${resources}`;
  return `${agents.toLocaleString("en")} × ${frameworks.toLocaleString("en")}${kind}`;
}

function tepuiRow(cell: Cell, results: CellResults): readonly Value[] {
  const times = [...CYCLES.map((name) => results[name]), results.oneFreed, results.longestSlice];
  const memory = results.memoryGiB === null ? "" : cost(results.memoryGiB, "GiB");
  return [nameOf(cell), "Tepui", ...times.map((ms) => (ms === null ? "" : cost(ms, "ms"))), memory];
}

function mesosRows(cell: Cell): readonly (readonly Value[])[] {
  const mesos = mesosResults(cell);
  if (mesos === undefined) return [];
  const recorded = (value: number | undefined, unit: string) =>
    value === undefined ? "" : reference(value, unit);
  const times = CYCLES.map((name) => recorded(mesos[name], "ms"));
  return [[nameOf(cell), "Mesos", ...times, "", "", recorded(mesos.memoryGiB, "GiB")]];
}

const running = new CellProcess();
for (const signal of ["SIGINT", "SIGTERM"])
  process.on(signal, () => {
    running.stop();
    process.exit(1);
  });

const measured: (readonly [Cell, CellResults])[] = [];
for (const cell of [...cells()]) {
  console.error(`Measuring ${nameOf(cell)}`);
  const results = await running.measure(cell, options.runs);
  if ("problem" in results) {
    console.error(`${nameOf(cell)}: ${results.problem}`);
    process.exitCode = 1;
  } else measured.push([cell, results]);
}
report({
  id: "allocator",
  columns: [
    ...["Agents × frameworks", "System", "Add all agents", "All free", "All declined", "99% in use"],
    ...["One task ends", "Longest slice", "Memory, all declined"],
  ],
  rows: measured.flatMap(([cell, results]) => [tepuiRow(cell, results), ...mesosRows(cell)]),
});
