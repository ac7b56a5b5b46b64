// Bugs of the queue.
import type { Edit, Mutant } from "../mutant.ts";

const FEATURES: Readonly<Record<string, Mutant["features"]>> = {
  "27c": { preemption: true, priorities: true, apps: false },
  "42a": { preemption: false, apps: false },
  "43a": { idleHold: true, preemption: false, apps: false },
  "43b": { idleHold: true, preemption: false, apps: false },
  "44a": { preemption: true, gangVictim: true },
  "45a": { timeLimits: true, preemption: false, apps: false },
};

function edit(file: string, old: string, replacement: string): Edit {
  return { file: `src/state/scheduling/${file}.ts`, old, new: replacement };
}

function mutant(id: string, seed: number, why: string, ...edits: readonly Edit[]): Mutant {
  return { id, why, edits, world: "queue", seed, ticks: 4_000, features: FEATURES[id] ?? {} };
}

export const QUEUE_MUTANTS: readonly Mutant[] = [
  mutant(
    "27c",
    125,
    "Victims are killed for a part of a gang.",
    edit(
      "victims/room",
      "!isGang || freed.length === missing",
      "!isGang || freed.length === missing || freed.length > 0",
    ),
    edit("grants/advance", "own.length === count", "own.length > 0"),
  ),
  mutant(
    "42a",
    41,
    "A blocked demand gets no hold.",
    edit("holds/holds", "if (demand.wait === undefined) return;", "if (demand.count > 0) return;"),
  ),
  mutant(
    "43a",
    1495,
    "A hold waits for ever for a task that has no time limit.",
    edit("holds/plan", "? 0 : OPEN_ENDED_TIMEOUT_MS_MIN;", "? 0 : Infinity;"),
  ),
  mutant(
    "43b",
    1495,
    "A hold that waits for a task without a time limit lets no other work pass.",
    edit("holds/exceptions", "if (isIdle !== true) return false;", "return false;"),
    edit("holds/exceptions", "hold.isOpenEnded && endsWithin(", "false && endsWithin("),
  ),
  mutant(
    "44a",
    60,
    "The tasks of a gang are preempted one by one.",
    edit("shares/ledger", "if (task.terms?.gang === undefined) return undefined;", "return undefined;"),
  ),
  mutant(
    "45a",
    273,
    "Held resources are lent to any task that has a time limit.",
    edit(
      "holds/holds",
      "endsWithin(waiting.demand, startAt - this.#context.now - BACKFILL_MARGIN_MS)",
      "waiting.demand.timeLimitMs !== undefined",
    ),
  ),
  mutant(
    "84a",
    1,
    "New demand starts no pass.",
    edit("queue-index/changes", 'case "StoreChanged":', 'case "StoreChanged": case "DemandStated":'),
  ),
  mutant(
    "84b",
    1,
    "The index does not list an agent on which a task has ended.",
    edit("queue-index/queue-index", "this.#withRoom.add(agentId);", ""),
  ),
];
