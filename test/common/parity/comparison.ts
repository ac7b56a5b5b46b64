// Makes the outputs of the real, the in-process and the forked cluster comparable.
import { expect } from "vitest";
import { type Cluster as Fork, type SimulationOptions, simulate } from "../../../src/testkit/index.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

/** Returns the diagnosis in the output of `why`, without hostnames and times. A fork has no task output and no last change. */
export function diagnosisIn(output: string): readonly string[] {
  const [diagnosis = ""] = output.split(/\n(?! )|\n {2}[^:\n]*stderr/);
  return diagnosis
    .replace(/\b(a|127\.0\.0\.)\d\b/g, "AGENT")
    .replace(/\d{4}-\d\d-\d\d[T ][\d:.]+(Z| UTC)/g, "TIME")
    .split("\n")
    .map((line) => line.trim());
}

export function expectWhy(user: User, name: string, lines: readonly string[]): Promise<void> {
  return until(async () => expect(diagnosisIn(await user.run(`why ${name}`))).toEqual(lines));
}

/** Continues the cluster's log in a simulation. Call it outside `cluster.run`. */
export async function predict(
  cluster: Cluster,
  scenario: (fork: Fork) => Promise<void>,
  options: SimulationOptions = {},
): ReturnType<typeof simulate> {
  const from = await cluster.run(cluster.dataDirectory);
  return simulate({ from, seed: 1, shrinkFor: 0, quiet: true, logDir: `${from}-fork`, ...options }, scenario);
}
