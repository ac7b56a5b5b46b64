// The rate at which timed-out agents are marked unreachable.
import { expect, test } from "vitest";
import { parseAgentRemovalLimit } from "../../../../src/host/config/agent-removal-limit.ts";
import { type AgentId, asId, asMillis, asTerm, type MemberId } from "../../../../src/kernel/ids.ts";
import { hasExpired } from "../../../../src/state/decide/deadlines.ts";
import { decide } from "../../../../src/state/decide.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { agentOf } from "../../../../src/state/lookups.ts";
import type { ClusterState } from "../../../../src/state/model.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { Cluster, settings } from "../support/cluster.ts";

function restored(state: ClusterState): ClusterState {
  const decoded = decodeSnapshot(encodeSnapshot(state));
  if (!decoded.ok) throw new Error("the snapshot is invalid");
  return decoded.value;
}

function lose(lost: number, total: number, flag?: string) {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agents = Array.from({ length: total }, () => cluster.agent());
  for (const id of agents.slice(0, lost)) cluster.disconnectAgent(id);
  const agentRemovalLimit = parseAgentRemovalLimit(flag);
  /** Returns how many agents are marked unreachable after the wait. */
  function removedAfter(ms: number): number {
    cluster.now += ms;
    const isDue = hasExpired(cluster.state, asMillis(cluster.now), agentRemovalLimit);
    const { events } = cluster.try({ kind: "expire" }, { agentRemovalLimit });
    expect(isDue).toBe(events.length > 0);
    return events.filter(({ kind }) => kind === "AgentUnreachable").length;
  }
  return { agents, cluster, removedAfter };
}

test.each([
  [2, 2, undefined, 2],
  [5, 10, undefined, 5],
  [6, 10, undefined, 1],
  [3, 3, undefined, 1],
  [10, 10, "none", 10],
  [2, 10, "1/10mins", 1],
  [10, 10, " 20 / 1SECS", 4],
])(
  "with %i of %i agents lost and the limit %s, %i are removed at the timeout",
  (lost, total, flag, removed) => {
    expect(lose(lost, total, flag).removedAfter(settings.agentReconnectMs)).toBe(removed);
  },
);

test("the default limit lasts until the last agent of a mass loss", () => {
  const { removedAfter } = lose(6, 10);
  expect(removedAfter(settings.agentReconnectMs)).toBe(1);
  for (let i = 0; i < 5; i++) expect([removedAfter(9_999), removedAfter(1)]).toEqual([0, 1]);
});

test("agents that return do not hasten the removal of the others, even after a restart from a snapshot", () => {
  const { agents, cluster, removedAfter } = lose(10, 10);
  expect(removedAfter(settings.agentReconnectMs)).toBe(1);
  for (const id of agents.slice(0, 8)) cluster.register(undefined, [], id);
  cluster.state = restored(cluster.state);
  expect([removedAfter(9_999), removedAfter(1), removedAfter(10_000)]).toEqual([0, 1, 1]);
  for (const id of agents.slice(0, 2)) cluster.disconnectAgent(id);
  expect(removedAfter(settings.agentReconnectMs)).toBe(2);
});

test("a new leader continues at the same rate", () => {
  const { cluster, removedAfter } = lose(3, 3, "6/1hrs");
  expect(removedAfter(settings.agentReconnectMs)).toBe(1);
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
  expect([removedAfter(599_999), removedAfter(1)]).toEqual([0, 1]);
});

test("a new leader waits 2 s longer for every 1,000 agents", () => {
  const { cluster, agents } = lose(0, 1);
  const timeoutWith = (count: number): number => {
    const agent = agentOf(cluster.state, asId(agents[0] ?? ""));
    const all = new Map(Array.from({ length: count }, (_, i) => [asId<AgentId>(`a${i}`), agent]));
    const lead = { kind: "lead", memberId: asId<MemberId>("m2"), term: asTerm(2) } as const;
    const decision = decide({ ...cluster.state, agents: all }, lead, cluster.context());
    const [event] = decision.kind === "accepted" ? decision.events : [];
    return event?.kind === "LeaderElected" ? event.agentDeadline - cluster.now : Number.NaN;
  };
  const extraMs = [999, 1_000, 5_000].map((count) => timeoutWith(count) - settings.agentReconnectMs);
  expect(extraMs).toEqual([0, 2_000, 10_000]);
});

test.each(["", "1", "0/1secs", "1/0secs", "1/10", "-1/1secs", "1.5/1secs"])(
  "rejects the limit %j",
  (text) => {
    expect(() => parseAgentRemovalLimit(text)).toThrow("must be AGENTS/DURATION");
  },
);
