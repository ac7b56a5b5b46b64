// Preemption bugs.
import type { Edit, Mutant } from "../mutant.ts";

const FEATURES: Readonly<Record<string, Mutant["features"]>> = {
  "27a": { apps: false, faults: false },
  "27b": { apps: false, faults: false },
  "28a": { apps: false, faults: false },
  "29a": { apps: false, faults: false },
  "30a": { apps: false, faults: false },
  "31a": { apps: false, faults: false },
  "32a": { apps: false, faults: false },
  "32b": { apps: false, faults: false },
};

const BUSY_JOBS = {
  preemption: true,
  jobs: true,
  arrays: true,
  apps: false,
  kubernetes: false,
  constraints: false,
  faults: false,
  longHolds: false,
};

function edit(file: string, old: string, replacement: string): Edit {
  return { file: `src/state/scheduling/${file}.ts`, old, new: replacement };
}

function mutant(id: string, seed: number, why: string, ...edits: readonly Edit[]): Mutant {
  return { id, why, edits, world: "preemption", seed, ticks: 4_000, features: FEATURES[id] ?? {} };
}

export const PREEMPTION_MUTANTS: readonly Mutant[] = [
  mutant(
    "27a",
    127,
    "Victims are killed although the demand was withdrawn during their notice.",
    edit("grants/advance", 'if (!isWanted) return "withdrawn";', ""),
  ),
  mutant(
    "27b",
    95,
    "Victims are killed although they free only a part of what the task needs.",
    edit("victims/victims", "acceptsLess && chosen.length > 0", "chosen.length > 0"),
    edit("grants/advance", "checkRoom(own, unused, victims.get(agentId) ?? [], keptOn(agentId));", ""),
  ),
  mutant(
    "28a",
    91,
    "The allocator offers freed resources to any framework.",
    edit("shares/lending", "isOffered(state, each) ? [] : each.held", "[]"),
  ),
  mutant(
    "29a",
    48,
    "A role below its fair share preempts even if that leaves the victim's role with a lower share.",
    edit("shares/claimant", '/ other.weight ? "share" : null', "/ other.weight ? null : null"),
  ),
  mutant(
    "30a",
    459,
    "A guarantee entitles a role to preempt only while the role uses none of it.",
    edit(
      "shares/claimant",
      "if (node.role === null || resource === undefined)",
      "if (node.role === null || resource === undefined || node.allocated.get(resource))",
    ),
  ),
  mutant(
    "31a",
    127,
    "A new leader drops the holds of frameworks that have not resubscribed yet.",
    edit("grants/advance", "demandKey !== null && !isAway &&", "demandKey !== null &&"),
  ),
  mutant(
    "32a",
    119,
    "A role's guarantee does not protect its tasks.",
    edit("shares/claimant", 'lacking))) return "guarantee";', "lacking))) return null;"),
  ),
  mutant(
    "32b",
    55,
    "A budget allows one victim too many.",
    edit(
      "shares/budgets",
      "|| counter.healthy >= counter.minHealthy",
      "|| counter.healthy >= counter.minHealthy - 1",
    ),
  ),
  {
    ...mutant(
      "55a",
      322,
      "Fair share preempts a task within its time limit.",
      edit("victims/lost-work", 'return "time-limit";', "return null;"),
    ),
    world: "workloads",
    features: { ...BUSY_JOBS, timeLimits: true },
  },
  {
    ...mutant(
      "55b",
      12212,
      "The master forgets what a task's earlier attempts have lost.",
      edit("demand/terms", "{ lostMs: own.lostMs }", "{}"),
    ),
    world: "workloads",
    features: { ...BUSY_JOBS, timeLimits: false, cron: true },
  },
];
