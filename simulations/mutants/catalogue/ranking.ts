// Bugs that make a path choose other agents than the ranking of all would.
import type { Edit, Mutant } from "../mutant.ts";

function mutant(id: string, seed: number, why: string, ...edits: readonly Edit[]): Mutant {
  return { id, why, edits, world: "placement", seed, ticks: 14_000 };
}

export const RANKING_MUTANTS: readonly Mutant[] = [
  mutant("80a", 1, "A grant knows no replicas, so updates at a limit bring them together.", {
    file: "src/state/scheduling/demand/request.ts",
    old: ".map((each) => withAllowedPriority(state, each));",
    new: ".map(({ replicas: _replicas, isBatch: _isBatch, ...each }) => withAllowedPriority(state, each));",
  }),
  mutant(
    "80b",
    1,
    "A sample states only CPUs and memory, and the services await only the first agents, so they miss the few large disks.",
    {
      file: "src/frameworks/sdk/scheduler/request-call.ts",
      old: "...(demands && { requests: toRequests(demands, rest.role) }),",
      new: "...(demands && (demands.some((each) => each.resources.disk) ? { agents_per_zone: 5 } : { requests: toRequests(demands, rest.role) })),",
    },
    {
      file: "src/frameworks/services/core/spread/absent-agents.ts",
      old: "zone.filter(isAbsent)",
      new: "zone.take(12).filter(isAbsent)",
    },
  ),
];
