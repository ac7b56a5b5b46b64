// State machine bugs.
import type { Mutant } from "../mutant.ts";

export const STATE_MUTANTS: readonly Mutant[] = [
  {
    id: "22a",
    why: "An acknowledged status update is processed again when the agent resends it to the next leader.",
    edits: [
      {
        file: "src/state/decide/tasks.ts",
        old: "return uuid !== null && task.acknowledgedUuid === uuid;",
        new: "return false;",
      },
    ],
    world: "cluster",
    seed: 4,
    ticks: 1_500,
  },
  {
    id: "22b",
    why: "A store change is executed again when it is retried after a failover.",
    edits: [
      {
        file: "src/state/decide/stores.ts",
        old: 'if (earlier.kind === "applied") return changed([], earlier.revision);',
        new: "",
      },
    ],
    world: "cluster",
    seed: 2,
    ticks: 1_500,
  },
  {
    id: "25a",
    why: "Applying an event is not deterministic: it depends on process-local state.",
    edits: [
      {
        file: "src/state/evolve/tasks.ts",
        old: "    launchedAt: wall,",
        new: "    launchedAt: (wall + (globalThis.done = ((globalThis as { done?: number }).done ?? 0) + 1)) as WallMillis,",
      },
    ],
    world: "cluster",
    seed: 1,
    ticks: 1_500,
  },
  {
    id: "25b",
    why: "A snapshot is saved under the wrong index, so a restart applies an entry twice.",
    edits: [
      {
        file: "src/master/master.ts",
        old: "this.node.saveSnapshot(index, chunks)",
        new: "this.node.saveSnapshot(asIndex(Math.max(1, index - 1)), chunks)",
      },
    ],
    world: "cluster",
    seed: 1,
    ticks: 1_500,
  },
];
