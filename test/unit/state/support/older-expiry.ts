// Releases up to 0.13 removed an unreachable agent after two weeks, even if it had volumes.

import type { AgentId } from "../../../../src/kernel/ids.ts";
import { evolve } from "../../../../src/state/evolve.ts";
import { UNREACHABLE_AGENT_MS_MAX } from "../../../../src/state/limits.ts";
import type { Cluster } from "./cluster.ts";

export function expireAsOlderRelease(cluster: Cluster, agentId: AgentId): void {
  cluster.wait(UNREACHABLE_AGENT_MS_MAX);
  cluster.do({ kind: "expire" });
  const { time, wall } = cluster.state;
  const removed = { kind: "AgentRemoved", agentId, cause: "expired" } as const;
  evolve(cluster.state, removed, time, wall);
  cluster.log.push({ time, wall, events: [removed] });
}
