// Bugs in the decisions about a pool's machines.
import type { Mutant } from "../mutant.ts";

const SIZING = "src/state/pools/sizing";

const WORLD = { world: "pools", ticks: 120_000 } as const;

export const POOL_MUTANTS: readonly Mutant[] = [
  {
    ...WORLD,
    id: "82a",
    why: "An agent may register on a machine that is being deleted.",
    edits: [{ file: `${SIZING}/machines.ts`, old: '["draining", "deleting"]', new: "[]" }],
    seed: 1,
  },
  {
    ...WORLD,
    id: "82b",
    why: "A kept machine loses its record when one list omits it, and the next list gets it deleted.",
    edits: [
      {
        file: `${SIZING}/cloud-report.ts`,
        old: 'return phase === "deleting" &&',
        new: 'return phase === "kept" || phase === "deleting" &&',
      },
    ],
    seed: 11,
  },
  {
    ...WORLD,
    id: "82c",
    why: "A permanent pool waits forever for a machine that hangs or has vanished.",
    edits: [
      {
        file: "src/state/pools/departures.ts",
        old: "POOL_MACHINE_ATTRIBUTE in agent.spec.attributes || isEphemeral",
        new: "isEphemeral",
      },
    ],
    seed: 2,
  },
  {
    ...WORLD,
    id: "82d",
    why: "A pool that has lost every agent of the cluster waits forever for one of them.",
    edits: [{ file: `${SIZING}/witness.ts`, old: "waiting.size === 0", new: "true" }],
    seed: 2,
  },
  {
    ...WORLD,
    id: "82e",
    why: "A gang that cannot get all of its machines rents the others.",
    edits: [
      { file: `${SIZING}/packing.ts`, old: "waiting.demand.gang !== undefined && left > 0", new: "false" },
    ],
    seed: 6,
  },
  {
    ...WORLD,
    id: "82f",
    why: "The members of a database share the first machine that a pool rents.",
    edits: [
      {
        file: "src/frameworks/services/core/spread/members.ts",
        old: "instance?.member === undefined)",
        new: "instance?.member === undefined || core.isSubscribed)",
      },
    ],
    seed: 11,
  },
];
