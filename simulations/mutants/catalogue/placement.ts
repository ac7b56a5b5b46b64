// Bugs of placement, admission and restart holds.
import type { Edit, Mutant } from "../mutant.ts";

const FEATURES: Readonly<Record<string, Mutant["features"]>> = {
  "46a": { jobs: true, constraints: true },
  "47a": {
    apps: true,
    volumes: true,
    updates: true,
    maintenance: true,
    jobs: false,
    teams: false,
    faults: false,
  },
  "48a": {
    apps: true,
    rollouts: false,
    jobs: true,
    arrays: true,
    crashes: true,
    preemption: false,
    faults: false,
  },
};

function edit(file: string, old: string, replacement: string): Edit {
  return { file: `src/state/${file}.ts`, old, new: replacement };
}

function mutant(id: string, seed: number, why: string, ...edits: readonly Edit[]): Mutant {
  return { id, why, edits, world: "workloads", seed, ticks: 4_000, features: FEATURES[id] ?? {} };
}

export const PLACEMENT_MUTANTS: readonly Mutant[] = [
  mutant(
    "46a",
    21,
    "The master lets a numeric attribute pass every comparison.",
    edit(
      "scheduling/demand/fit",
      "return textPropertiesOf(this.#state, agentOf(this.#state, agentId));",
      "return agentPropertiesOf(this.#state, agentId);",
    ),
  ),
  mutant(
    "47a",
    1143,
    "The check before a stop counts on an agent in maintenance.",
    edit(
      "admission/fit",
      "const refusal = this.checkAgent(agent);",
      'const refusal = [this.checkAgent(agent)].find((each) => each?.kind !== "maintenance") ?? null;',
    ),
  ),
  mutant(
    "48a",
    143,
    "A task's resources and quota are free for other work until its replacement starts.",
    edit("decide", "withRestartHolds(state, command, context, decision)", "decision"),
  ),
];
