// Raises and clears the conditions of masters and agents.
import type { Condition } from "../../../../src/state/health/types.ts";
import type { Cluster } from "./cluster.ts";

const DOWN: Condition = { subject: "master", id: "m2", type: "down", voters: ["m1", "m2", "m3"] };

export function changeConditions(cluster: Cluster, a: number, b: number): void {
  const condition = a % 2 === 0 ? DOWN : ({ subject: "master", id: "m3", type: "disk-low" } as const);
  cluster.try({ kind: "set-condition", condition, isRaised: b % 2 === 0 });
}

/** Produces both events, and leaves one condition raised. */
export function useConditions(cluster: Cluster): boolean {
  for (const isRaised of [true, false, true])
    cluster.do({ kind: "set-condition", condition: DOWN, isRaised });
  return true;
}
