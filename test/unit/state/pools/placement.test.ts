// The masters' own rules for reserved and ephemeral pools, which hold for every framework.
// Guards: data.

import { expect, test } from "vitest";
import { POOL_ATTRIBUTE } from "../../../../src/kernel/agents/pools.ts";
import { type AgentId, asId, asMillis } from "../../../../src/kernel/ids.ts";
import type { Predicate } from "../../../../src/placement/constraints/model.ts";
import { selectRestoreAgent } from "../../../../src/state/backups/restore.ts";
import { convertOnAgent } from "../../../../src/state/decide/resources/operator.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { agentOf } from "../../../../src/state/lookups.ts";
import { persistentDisk, unreservedDisk } from "../../../../src/state/named-volumes/disk.ts";
import { withoutReservedPools } from "../../../../src/state/pools/offers.ts";
import { Cluster, frameworkSpec, statusFields, taskSpec } from "../support/cluster.ts";
import { putPool, registerIn } from "../support/pools.ts";

const EPHEMERAL = "Agent spot is in the ephemeral pool spot, which takes no local volumes";
const ROWS = { owner: "", name: "rows", sizeMb: 10 };

/** Each pool has one agent of its name. */
function start(...hosts: readonly string[]): Cluster {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  putPool(cluster, "spot", { isEphemeral: true });
  putPool(cluster, "gpu", { isReserved: true });
  for (const host of hosts) registerIn(cluster, host === "base" ? null : host, host);
  return cluster;
}

test.each<[Predicate | null, string[]]>([
  [null, ["base"]],
  [{ kind: "text-not-equals", value: "spot" }, ["base"]],
  [{ kind: "text-matches", regex: "s.*" }, []],
  [{ kind: "text-equals", value: "gpu" }, ["gpu"]],
  [{ kind: "text-matches", regex: "g.*" }, ["gpu"]],
  [{ kind: "text-not-equals", value: "" }, ["base", "gpu"]],
])("an outside framework with the offer constraint %j gets the agents %j", (predicate, agents) => {
  const cluster = start("base", "gpu");
  const selector = { kind: "attribute", name: POOL_ATTRIBUTE } as const;
  cluster.do({
    kind: "subscribe",
    frameworkId: null,
    spec: frameworkSpec(),
    suppressedRoles: [],
    streamId: cluster.newStream(),
    ...(predicate && { offerConstraints: [{ role: asId("dev"), constraints: [[{ selector, predicate }]] }] }),
  });
  expect(
    cluster
      .allocate()
      .map(({ agentId }) => agentId)
      .sort(),
  ).toEqual(agents);
});

test("without a reserved pool, the allocator has no constraints to evaluate", () => {
  const cluster = start();
  const framework = cluster.framework(cluster.subscribe());
  expect(withoutReservedPools(cluster.state, framework, "dev", null)).not.toBeNull();
  putPool(cluster, "gpu");
  expect(withoutReservedPools(cluster.state, framework, "dev", null)).toBeNull();
});

test("reserving a pool rescinds its offers, and ending that offers it again", () => {
  const cluster = start("spot");
  cluster.subscribe();
  cluster.offer();
  putPool(cluster, "spot", { isReserved: true });
  expect([cluster.state.offers.size, cluster.allocate()]).toEqual([0, []]);
  putPool(cluster, "spot");
  expect(cluster.allocate()).toHaveLength(1);
});

test("a volume is neither created on an ephemeral agent, nor moved or restored to one", () => {
  const cluster = start("spot", "gpu", "base");
  const refusalOf = (command: Parameters<Cluster["try"]>[0]) => {
    const { decision } = cluster.try(command);
    return decision.kind === "rejected" ? decision.rejection.message : null;
  };
  expect(refusalOf({ kind: "create-volume", ...ROWS, agentId: asId("spot") })).toBe(EPHEMERAL);
  cluster.do({ kind: "create-volume", ...ROWS, agentId: null });
  expect([...cluster.state.namedVolumes.values()]).toMatchObject([{ agentId: "base" }]);
  expect(refusalOf({ kind: "move-volume", ...ROWS, agentId: asId("spot") })).toBe(EPHEMERAL);
  const restoreTo = (...hosts: string[]) =>
    selectRestoreAgent(cluster.state, asMillis(0), {
      ...ROWS,
      name: "copy",
      agentIds: hosts as AgentId[],
    } as never);
  expect(restoreTo("spot")).toContain(EPHEMERAL);
  expect(restoreTo("spot", "gpu", "base")).toMatchObject({ target: { id: "base" } });
});

test("no framework or operator creates a volume on an ephemeral agent", () => {
  const cluster = start("spot");
  cluster.subscribe();
  const task = taskSpec("t", asId("spot"), { volumes: [ROWS] });
  expect(statusFields(cluster.accept([cluster.offer()], [task]))).toMatchObject([{ message: EPHEMERAL }]);

  const volumes = persistentDisk({ agentId: asId("spot"), hostname: "spot", persistenceId: "p", sizeMb: 10 });
  const disk = { source: unreservedDisk(10), resources: volumes };
  const operation = { kind: "convert", type: "CREATE", operationId: null, invalid: null, ...disk } as const;
  const decision = convertOnAgent(
    cluster.state,
    agentOf(cluster.state, asId("spot")),
    operation,
    asMillis(0),
  );
  expect(decision).toMatchObject({ rejection: { message: EPHEMERAL } });
  expect(cluster.state.agents.get(asId("spot"))?.volumes).toBeUndefined();
});
