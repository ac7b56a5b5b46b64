// What the masters offer of an agent that cannot launch tasks.
import { expect, test } from "vitest";
import { sum } from "../../../../src/allocator/index.ts";
import { why, whyJson } from "../../../../src/explain/cluster/why.ts";
import { describeAgent } from "../../../../src/explain/cluster/why-report.ts";
import type { AgentId } from "../../../../src/kernel/ids.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { Cluster, frameworkEvents, scalars } from "../support/cluster.ts";

function setCondition(cluster: Cluster, id: AgentId, isRaised: boolean) {
  const condition = { subject: "agent", id, type: "cannot-launch", reason: "its disk is full" } as const;
  return cluster.do({ kind: "set-condition", condition, isRaised });
}

test("its offers are rescinded, `why` has the cause, and it is offered again when it recovers", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const frameworkId = cluster.subscribe();
  const [broken] = [cluster.agent(), cluster.agent()];
  expect(cluster.allocate()).toHaveLength(2);
  expect(frameworkEvents(setCondition(cluster, broken, true))).toHaveLength(1);
  expect([...cluster.state.offers.values()].map(({ agentId }) => agentId)).not.toContain(broken);
  expect(cluster.allocate()).toEqual([]);

  const report = JSON.parse(whyJson(why(cluster.state, cluster.state.time, { frameworkId }) as never));
  const agent = report.agents.find(({ agentId }: { agentId: string }) => agentId === broken);
  expect(describeAgent(agent, report)).toBe("cannot launch tasks: its disk is full");

  setCondition(cluster, broken, false);
  expect(cluster.offer().agentId).toBe(broken);
});

test("only its dynamic reservations are offered, so that their volumes can be destroyed", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.subscribe();
  const reserved = (type: string) => {
    const meta = JSON.stringify({ name: "", type: "SCALAR", reservations: [{ type, role: "dev" }] });
    return scalars({ cpus: 1 }).map((resource) => ({ ...resource, meta }));
  };
  const agentId = cluster.agent(sum([scalars({ cpus: 2, mem: 64 }), reserved("STATIC")]));
  const resources = reserved("DYNAMIC");
  const operation = {
    kind: "convert",
    type: "RESERVE",
    operationId: null,
    source: null,
    invalid: null,
  } as const;
  cluster.do({ kind: "operate", agentId, operation: { ...operation, resources } });
  cluster.agent();
  setCondition(cluster, agentId, true);
  cluster.allocate();
  const offers = [...cluster.state.offers.values()].filter((offer) => offer.agentId === agentId);
  expect(offers.map((offer) => offer.resources)).toEqual([resources]);
});

test("it is offered as the last resort if no other agent can launch", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.subscribe();
  for (const id of [cluster.agent(), cluster.agent()]) setCondition(cluster, id, true);
  expect(cluster.allocate()).toHaveLength(2);
});
