// A namespace has a share of each agent's volumes and reservations.
import { beforeAll, expect, test } from "vitest";
import { VolumePlacement } from "../../../src/contract/named-volumes.ts";
import { createDiagnosisEnvironment } from "../../../src/explain/stores/environment.ts";
import { type AgentId, asId } from "../../../src/kernel/ids.ts";
import { serializeMeta } from "../../../src/placement/resources/metadata.ts";
import { decide } from "../../../src/state/decide.ts";
import { evolve } from "../../../src/state/evolve.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { agentOf } from "../../../src/state/lookups.ts";
import { scarceRoomOn } from "../../../src/state/named-volumes/agent-share.ts";
import { NAMESPACE_AGENT_VOLUMES_MAX } from "../../../src/state/named-volumes/limits.ts";
import { findNamedVolume } from "../../../src/state/named-volumes/model.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../src/state/snapshot.ts";
import { Cluster, scalars, statusFields, taskSpec } from "./support/cluster.ts";
import { createNamespace } from "./support/namespaces.ts";
import { restoreCommand, SET_REPOSITORY } from "./support/volume-backups.ts";

const REFUSAL = expect.stringContaining("NAMESPACE_AGENT_VOLUMES_MAX");
const REJECTED = { rejection: { message: REFUSAL } };
const filled = new Cluster();
let large: AgentId;
let small: AgentId;

const volume = (name: string, team = "shop") => ({ owner: `namespace:${team}`, name: `${team}/${name}` });
const create = (name: string, agentId: AgentId | null, team?: string) =>
  ({ kind: "create-volume", ...volume(name, team), sizeMb: 1, agentId }) as const;

beforeAll(() => {
  filled.do({ kind: "raise-format", format: FORMAT_VERSION });
  large = filled.agent(scalars({ cpus: 4, disk: 10_000, mem: 1024 }));
  small = filled.agent(scalars({ cpus: 4, disk: 100, mem: 1024 }));
  for (const name of ["shop", "bank"]) filled.do(createNamespace(name));
  filled.do(SET_REPOSITORY);
  // Without the invariants, which `Cluster` checks after each command.
  const context = filled.context();
  for (let count = 1; count < NAMESPACE_AGENT_VOLUMES_MAX; count++) {
    const decision = decide(filled.state, create(`v${count}`, large), context);
    for (const event of decision.kind === "rejected" ? [] : decision.events)
      evolve(filled.state, event, context.now, context.wall);
  }
});

/** shop has room for one more volume on the large agent. */
function almostFull(): Cluster {
  const [cluster, copy] = [new Cluster(), decodeSnapshot(encodeSnapshot(filled.state))];
  if (copy.ok) cluster.state = copy.value;
  return cluster;
}

function reserve(labelCharacters: number, type: "RESERVE" | "UNRESERVE" = "RESERVE") {
  const labels = { labels: [{ key: "k", value: "v".repeat(labelCharacters) }] };
  const meta = serializeMeta({
    name: "",
    type: "SCALAR",
    reservations: [{ type: "DYNAMIC", role: "shop", labels }],
  });
  const resources = scalars({ cpus: 0.1 }).map((each) => ({ ...each, meta }));
  return { kind: "convert", type, operationId: null, resources, source: null, invalid: null } as const;
}

test("at its share, a namespace's new volumes go to another agent, and other teams still use this one", () => {
  const cluster = almostFull();
  cluster.do(create("last", large));
  expect(cluster.try(create("more", large)).decision).toMatchObject(REJECTED);
  cluster.do(create("more", null));
  expect(findNamedVolume(cluster.state, volume("more"))?.agentId).toBe(small);
  cluster.do(create("own", large, "bank"));
  const move = { kind: "move-volume", ...volume("more"), agentId: large } as const;
  expect(cluster.try(move).decision).toMatchObject(REJECTED);
  cluster.do({ kind: "remove-volume", ...volume("last") });
  cluster.do(move);
  expect(cluster.try(create("last", large)).decision).toMatchObject(REJECTED);
});

test("a restore in progress counts, and a volume can still be restored in its place", () => {
  const cluster = almostFull();
  const restore = (name: string) => restoreCommand(cluster, volume(name), { agentIds: [large] });
  cluster.do(restore("copy"));
  expect(cluster.try(restore("second")).decision).toMatchObject(REJECTED);
  expect(cluster.try(restore("v1")).decision.kind).toBe("accepted");
});

test("the launches and reservations of one call count together", () => {
  const cluster = almostFull();
  cluster.subscribe({ roles: [asId("shop")] });
  const offer = () => cluster.allocate().filter(({ agentId }) => agentId === large);
  const tasks = ["a", "b"].map((name) => taskSpec(name, large, { volumes: [{ name, sizeMb: 1 }] }));
  expect(statusFields(cluster.accept(offer(), tasks))).toMatchObject([
    { task_id: { value: "b" }, message: REFUSAL },
  ]);
  cluster.acceptWith(offer(), [{ ...reserve(1), operationId: asId("r") }]);
  expect(cluster.log.at(-1)?.events.at(-1)).toMatchObject({ kind: "OperationRefused", message: REFUSAL });
});

test("a reservation counts by the size of its labels, and can be undone at the share", () => {
  const cluster = almostFull();
  const operate = (operation: ReturnType<typeof reserve>) =>
    cluster.try({ kind: "operate", agentId: large, operation }).decision;
  expect(operate(reserve(2_000))).toMatchObject(REJECTED);
  expect(operate(reserve(1)).kind).toBe("accepted");
  expect(cluster.try(create("more", large)).decision).toMatchObject(REJECTED);
  expect(operate(reserve(1, "UNRESERVE")).kind).toBe("accepted");
});

test("frameworks pass over an agent without room, and the diagnosis says why", () => {
  const { state } = almostFull();
  const crowdedAgents = scarceRoomOn(state, agentOf(state, large), 2).map((each) => ({
    ...each,
    agentId: large,
  }));
  const placement = new VolumePlacement({ volumes: [], unsupportedAgents: [], crowdedAgents });
  const offer = (role: string) => ({
    agent_id: { value: large },
    hostname: "host",
    resources: [{ name: "disk", type: "SCALAR", scalar: { value: 999 }, allocation_info: { role } } as const],
  });
  expect(placement.check([{ name: "a" }], offer("shop/web"))).toBeNull();
  placement.claim([{ name: "a" }], offer("shop/web"));
  expect(placement.check([{ name: "a" }], offer("shop/web"))).toBeNull();
  expect(placement.check([{ name: "b" }], offer("shop/web"))).toContain("limit of volumes");
  expect(placement.check([{ name: "b" }], offer("bank"))).toBeNull();

  const namedVolumes = ["shop/a", "shop/b"].map((name) => ({ name, containerPath: name }));
  const needs = { demand: { role: "shop", resources: {}, namedVolumes } };
  expect(createDiagnosisEnvironment(state, "marathon").placement(needs)).toMatchObject([
    { kind: "agent-excluded", reason: expect.stringContaining("limit of volumes") },
  ]);
});
