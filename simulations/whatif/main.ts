// `npm run bench -- whatif`: the time that `tepui whatif` needs for a day of a busy cluster.

import { parseOptions, report } from "../../bench/suite/benchmark.ts";
import { cost, reference } from "../../bench/suite/table.ts";
import { createProgressBar } from "../../src/cli/output/progress-bar.ts";
import { assert } from "../../src/kernel/assert.ts";
import { decodeEntry, encodeEntry } from "../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../src/state/format.ts";
import { whatif } from "../../src/whatif/whatif.ts";
import { recordDay } from "./day.ts";

const SECONDS_TARGET = 60;

const { agents, tasks, hours, load } = parseOptions(
  "Measures how long tepui whatif takes for a generated log.",
  {
    agents: [100, "number of agents"],
    tasks: [20_000, "number of the jobs' tasks"],
    load: [0.6, "the share of all CPU time that the jobs ask for; the services use another 0.1"],
    hours: [24, "length of the log"],
  },
);

async function generate() {
  console.error("generating the log");
  const { snapshot, entries } = await recordDay({
    agents,
    tasks,
    load,
    spanMs: Math.ceil(hours * 3_600_000),
  });
  return { snapshot, payloads: entries.map((entry) => encodeEntry(entry, FORMAT_VERSION).slice()) };
}

const { snapshot, payloads } = await generate();
const bar = createProgressBar(process.stderr);
const [startedMs, startedCpu] = [performance.now(), process.threadCpuUsage()];
const entries = payloads.map((payload) => {
  const entry = decodeEntry(payload);
  assert(entry.ok, "an entry is corrupt");
  return entry.value;
});
const question = { addAgents: [{ like: "agent0", count: 2 }] };
const result = await whatif(snapshot, entries, question, (percent, stage) => bar.update(percent, 100, stage));
const { user, system } = process.threadCpuUsage(startedCpu);
const elapsed = cost((performance.now() - startedMs) / 1_000, "s");
bar.end();
assert(result.ok, "whatif has failed", { result });
const { baseline, accuracy } = result.value;
console.error(accuracy);
const total = (field: "started" | "preempted") =>
  reference(baseline.workloads.reduce((sum, row) => sum + row[field], 0));

report({
  id: "whatif",
  columns: ["Log", "Runs", "Launches", "Preempted", "Entries", "Time", "CPU time of the main thread"],
  rows: [
    [
      `${hours} h, ${agents} agents`,
      reference(accuracy.runs),
      total("started"),
      total("preempted"),
      reference(entries.length),
      elapsed,
      cost((user + system) / 1e6, "s"),
    ],
  ],
  targets: [
    {
      name: "What-if analysis of a day with 100 agents and 20,000 tasks",
      figure: elapsed,
      bound: SECONDS_TARGET,
    },
  ],
});
