// A new leader to which the agents return slowly keeps its leadership.
import { expect, test } from "vitest";
import { asMillis } from "../../../src/kernel/ids.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { AgentLossGuard, type AgentLossOptions } from "../../../src/master/leader/agent-loss.ts";
import type { ClusterState } from "../../../src/state/model.ts";

function stateWith(connected: number): ClusterState {
  const all = Array.from({ length: 100 }, (_, at) => {
    const connection = { kind: at < connected ? "connected" : "disconnected", deadline: 30_000 };
    return [`a${at}`, { connection }] as const;
  });
  const [agents, absentAgents] = [new Map(all), new Map(all.slice(connected))];
  return { agents, absentAgents, conditions: new Map() } as unknown as ClusterState;
}

test.each<[string, (second: number) => number, string, number[]]>([
  ["keep arriving", (second) => second, "mass-loss", []],
  ["stop arriving", (second) => Math.min(second, 35), "mass-loss", [40]],
  ["never arrive", () => 0, "mass-loss", [27]],
  ["come and go", (second) => second % 3, "mass-loss", [27]],
  ["keep arriving, but removals do not pause", (second) => second, "always", [27]],
])("the agents %s", (_, connectedAt, scope, expected) => {
  let second = 0;
  const transfers: number[] = [];
  const guard = new AgentLossGuard({
    self: "m1",
    logger: silentLogger,
    settings: { agentReconnectMs: 30_000, agentRemovalLimit: { scope } },
    members: () => [{ id: "m2", kind: "voter", progress: { isResponding: true } }],
    transfer: () => Promise.resolve(transfers.push(second)),
  } as unknown as AgentLossOptions);
  guard.startTerm(stateWith(100), asMillis(0));
  for (; second < 100; second++) guard.observe(stateWith(connectedAt(second)), asMillis(second * 1_000));
  expect(transfers).toEqual(expected);
});
