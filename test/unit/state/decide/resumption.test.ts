// An agent resumes only if its full registration would change nothing.
import { expect, it } from "vitest";
import { WorkloadDigest } from "../../../../src/kernel/agents/workload-digest.ts";
import { type AgentId, asId, asTerm } from "../../../../src/kernel/ids.ts";
import type { ResumeAgent } from "../../../../src/state/commands.ts";
import { latestRegistration } from "../../../../src/state/decide/agents/resumption.ts";
import { decide } from "../../../../src/state/decide.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { agentOf, taskOf } from "../../../../src/state/lookups.ts";
import { pairsOf } from "../../../../src/state/pairs.ts";
import { fc } from "../../../support/seeded.ts";
import { allAgentMessages, Cluster } from "../support/cluster.ts";
import { clusterAfter, steps } from "../support/random-commands.ts";

function digestOf(frameworkId: string, ...taskIds: string[]): number {
  const digest = new WorkloadDigest();
  for (const id of taskIds) digest.add("task", frameworkId, id);
  return digest.value();
}

function resume(cluster: Cluster, agentId: AgentId, digest: number): ResumeAgent {
  const { holder, ...agent } = agentOf(cluster.state, agentId);
  const registration = latestRegistration(agent);
  return {
    kind: "resume-agent",
    agentId,
    connectionId: "next",
    registration,
    digest,
    ...(holder && { holder }),
  };
}

function afterFailover(before: (cluster: Cluster, frameworkId: never) => void = () => undefined) {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const id = cluster.subscribe({ failoverTimeoutMs: 1e9 });
  const agentId = cluster.agent();
  cluster.launch("t1", "t2");
  before(cluster, id as never);
  cluster.wait(1_000);
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(9) });
  return { cluster, id, agentId, command: resume(cluster, agentId, digestOf(id, "t2", "t1")) };
}

it("connects an unchanged agent, and sends it its volumes", () => {
  const { cluster, agentId, command } = afterFailover();
  const effects = cluster.do(command);
  expect(effects[0]).toEqual({
    to: "connection",
    connectionId: "next",
    message: { kind: "registered", agentId },
  });
  expect(allAgentMessages(effects)).toMatchObject([{ kind: "volumes" }]);
  expect(cluster.state.absentAgents.size).toBe(0);
  cluster.subscribe({ name: "other" });
  expect(cluster.allocate()).toMatchObject([{ agentId }]);
});

it("refuses a repeated request, because it may be from an abandoned connection", () => {
  const { cluster, agentId, command } = afterFailover();
  cluster.do(command);
  cluster.disconnectAgent(agentId);
  expect(cluster.try(command).decision.kind).toBe("rejected");
});

it.each<[string, (id: string) => Partial<ResumeAgent>]>([
  ["lacks a task", (id) => ({ digest: digestOf(id, "t1") })],
  ["has another task", (id) => ({ digest: digestOf(id, "t1", "t2", "t3") })],
  ["has the tasks of another framework", () => ({ digest: digestOf("other", "t1", "t2") })],
  ["is another process", () => ({ registration: 1 })],
  ["has a certificate now", () => ({ holder: "agent:other" })],
  ["is unknown", () => ({ agentId: asId("stranger") })],
])("refuses an agent that %s", (_, change) => {
  const { cluster, id, command } = afterFailover();
  expect(cluster.try({ ...command, ...change(id) }).decision.kind).toBe("rejected");
});

it("refuses an agent that may have missed a kill, and one that was marked unreachable", () => {
  const killed = afterFailover((cluster, id) => cluster.kill(id, "t1"));
  expect(killed.cluster.try(killed.command).decision.kind).toBe("rejected");
  const { cluster, command } = afterFailover();
  cluster.wait(80_000);
  cluster.do({ kind: "expire" });
  expect(cluster.try(command).decision.kind).toBe("rejected");
});

it("accepts only agents whose full registration needs no correction", async () => {
  let resumed = 0;
  const property = fc.property(steps, (all) => {
    const cluster = clusterAfter(all);
    cluster.do({ kind: "lead", memberId: asId("m3"), term: asTerm(1e9) });
    const { state } = cluster;
    for (const { id: agentId, spec, ...agent } of state.agents.values()) {
      const digest = new WorkloadDigest();
      const tasks = [...pairsOf(agent.tasks)].map(([frameworkId, taskId]) => {
        digest.add("task", frameworkId, taskId);
        return { frameworkId, taskId, state: taskOf(state, frameworkId, taskId).state };
      });
      const executors = [...pairsOf(agent.executors)].map(([frameworkId, executorId]) => {
        digest.add("executor", frameworkId, executorId);
        return { frameworkId, executorId };
      });
      const command = resume(cluster, agentId, digest.value());
      if (decide(state, command, cluster.context()).kind === "rejected") continue;
      resumed += Number(tasks.length > 0);
      const full = decide(
        state,
        { ...command, kind: "register-agent", spec, tasks, executors },
        cluster.context(),
      );
      const events = full.kind === "accepted" ? full.events : [];
      expect(events.filter(({ kind }) => kind !== "AgentNetworkChanged")).toMatchObject([
        {
          kind: "AgentReregistered",
          wasUnreachable: false,
          lostExecutors: [],
          corrections: { run: [], kill: [], shutdownExecutors: [], shutdownFrameworks: [] },
        },
      ]);
    }
  });
  await fc.assert(property, { numRuns: 30, seed: 5 });
  expect(resumed).toBeGreaterThan(3);
});

it("tells apart sets of similar ids", () => {
  const digests = new Set<number>();
  for (let a = 0; a < 300; a++)
    for (let b = 0; b < a; b++) digests.add(digestOf("f", `task-${a}`, `task-${b}`));
  expect(digests.size).toBe((300 * 299) / 2);
});
