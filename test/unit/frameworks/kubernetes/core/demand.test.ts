// The parts of the demand that depend on the cluster's state or size. test/unit/placement/agreement covers the rest.
import { expect, test } from "vitest";
import type { Pod } from "../../../../../src/frameworks/kubernetes/client/types.ts";
import { allowsNode, constraintsOf } from "../../../../../src/frameworks/kubernetes/core/selectors.ts";
import { needsOf } from "../../../../../src/frameworks/sdk/placement/needs.ts";
import { satisfies } from "../../../../../src/placement/constraints/evaluate.ts";
import { matchRegex } from "../../../../../src/placement/constraints/regex.ts";
import { Rig } from "./rig.ts";

test.each(["Gt", "Lt"])("%s selects the same agents as nodes", (operator) => {
  const pod = { spec: {} } as Pod;
  const numbers = ["0", "1", "9", "10", "19", "20", "99", "100", "007", "40959", "40960", "81920"];
  for (const bound of numbers) {
    const terms = [[{ key: "size", operator, values: [bound] }]];
    const { constraints } = needsOf({ resources: {}, constraints: constraintsOf(pod, terms) });
    for (const text of [...numbers, "1.5", "large"]) {
      const agent = { hostname: "a", region: null, zone: null, attributes: [{ name: "size", text }] };
      expect(satisfies(constraints ?? [], agent, matchRegex), `${text} ${bound}`).toBe(
        allowsNode(pod, "a", { size: text }, terms),
      );
    }
  }
});

test("the master accepts the demand of a pod that may run on many nodes, or that has a long bound", async () => {
  const names = [..."abcdef"].map((name) => `${name}-worker.compute.example.com`);
  const rig = new Rig(Object.fromEntries(names.map((name) => [name, 1])), { minNodes: names.length });
  await rig.run(6_000);
  rig.createPod("large", "2");
  const nodeSelectorTerms = [{ matchExpressions: [{ key: "size", operator: "Gt", values: ["12345678"] }] }];
  rig.createPod("picky", "2", {
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
  });
  await rig.run(2_000);
  rig.stateDemand();
  expect(
    rig.core
      .demand()
      .find(({ name }) => name === "default/large")
      ?.agentIds?.toSorted(),
  ).toEqual(names);
});

test("demand avoids an agent on which a node has just failed", async () => {
  const rig = new Rig({ a: 4 }, { minNodes: 1 });
  rig.failureOf = (kind) => (kind === "node" ? "no kubelet" : undefined);
  const excluded = new Set<string>();
  await rig.run(6_000, () => {
    for (const { excludedAgentIds = [] } of rig.core.demand())
      for (const id of excludedAgentIds) excluded.add(id);
  });
  expect([...excluded]).toEqual(["a"]);
});

test("demand avoids an agent until the Node of its dead node is removed", async () => {
  const rig = new Rig({ a: 4 });
  await rig.run(6_000);
  const metadata = { name: "b", uid: "dead", resourceVersion: "1", labels: { "tepui/agent-id": "b" } };
  const excluded = () => rig.core.demand().flatMap(({ excludedAgentIds = [] }) => excludedAgentIds);
  rig.createPod("large", "8");
  await rig.run(2_000);
  expect(excluded()).not.toContain("b");
  rig.input({ kind: "node", node: { metadata } });
  expect(excluded()).toContain("b");
});
