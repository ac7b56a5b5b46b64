// The agents, services and jobs whose work the tests count.
import type { AgentSpec } from "../../../../src/testkit/types.ts";

export const ZONES = ["w", "x", "y", "z"];

/** The agents of a zone are neighbors in the allocator's order. */
export function agentsIn(zones: readonly string[], count: number): readonly AgentSpec[] {
  return zones.map((zone) => ({ count, region: "home", zone }));
}

export function appOf(id: string, instances: number, version = 0) {
  return {
    id,
    instances,
    cpus: 0.25,
    mem: 256,
    env: { VERSION: `${version}` },
    container: { type: "DOCKER", docker: { image: "nginx" } },
    upgradeStrategy: { minimumHealthCapacity: 0.75, maximumOverCapacity: 0.25 },
  };
}

/** An agent has memory for one of its tasks. */
export function jobOf(id: string, instances: number) {
  const docker = { image: "busybox" };
  return { id, run: { cmd: "sleep 3000", docker, cpus: 1, mem: 5_000, instances, timeLimitSeconds: 3_600 } };
}
