// Apps, pods and jobs on the cluster network: placement, labels, checks and web ports.

import { expect, test } from "vitest";
import type { Attribute, ContainerInfo } from "../../../../../src/contract/types.ts";
import { newTaskPlacement } from "../../../../../src/frameworks/jobs/place-task.ts";
import { assign, explainNoFit } from "../../../../../src/frameworks/sdk/tasks/assign.ts";
import { healthProbes, readinessProbes } from "../../../../../src/frameworks/services/checks/probes.ts";
import { releaseSpecOf } from "../../../../../src/frameworks/services/core/releases/release-spec.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import {
  agentResources,
  configuredResources,
  withInstalledPorts,
} from "../../../../../src/host/config/agent-resources.ts";
import { type AgentId, asId, type WallMillis } from "../../../../../src/kernel/ids.ts";
import { createNetworkState, type NetworkAgent } from "../../../../../src/state/network/model.ts";
import { networkAttributesOf } from "../../../../../src/state/network/offer-attributes.ts";
import { JobsWorld, job } from "../../jobs/world.ts";
import { app, offered, PLAIN, place, placed, pod, scalar, taskOf, text } from "./samples.ts";

const JOINED = text("tepui.network", "cluster");
const offerWith = (...attributes: Attribute[]) => offered(PLAIN, { attributes });
const on = (name: string) => ({ networks: [{ mode: "container", name }] }) as const;

function labelsOf(container: ContainerInfo | undefined): readonly string[] {
  const labels = container?.network_infos?.[0]?.labels?.labels ?? [];
  return labels.map(({ key, value }) => `${key}=${value}`);
}

test.each([
  ["/db", ["tepui.service=db"]],
  ["/shop/db", ["tepui.service=db.shop", "tepui.scope=shop"]],
  ["/shop/eu/db", ["tepui.service=db.eu.shop", "tepui.scope=eu.shop"]],
])("names the app and the pod %s", (id, labels) => {
  const container = { type: "DOCKER", docker: { image: "postgres" } } as const;
  expect(labelsOf(taskOf(app({ id, container, ...on("cluster") }), offerWith(JOINED)).container)).toEqual(
    labels,
  );
  const [launch] = placed(pod({ id, ...on("cluster") }), offerWith(JOINED)).operations;
  expect(labelsOf(launch?.launch_group?.executor.container)).toEqual(labels);
});

test("a definition can add a service name and replace the scope", () => {
  const labels = { "tepui.service": "www", "tepui.scope": "billing" };
  const task = taskOf(app({ networks: [{ mode: "container", name: "cluster", labels }] }), offerWith(JOINED));
  expect(labelsOf(task.container)).toEqual([
    "tepui.service=www",
    "tepui.scope=billing",
    "tepui.service=web.shop",
  ]);
});

/** The attributes that the master adds for an agent with this record, if any, while these named networks exist. */
function attributesOf(agent: Partial<NetworkAgent> | null, named: readonly string[]): readonly Attribute[] {
  const state = createNetworkState();
  const id = asId<AgentId>("a1");
  const joined = {
    id,
    subnet: "10.240.0.0/24",
    address: "10.0.0.1",
    problem: null,
    localNetworks: ["bridge"],
  };
  if (agent !== null) state.agents.set(id, { ...joined, ...agent });
  for (const name of named) state.networks.set(name, { name, owner: "", createdAt: 0 as WallMillis });
  return networkAttributesOf(state, id).map((each) => text(each.name, each.text));
}

test.each([
  ["cluster", null, [], "rejected"],
  ["cluster", { problem: "no VXLAN" }, [], "rejected"],
  ["cluster", {}, [], "labeled"],
  ["cluster", { localNetworks: ["cluster"] }, [], "unlabeled"],
  ["backend", {}, ["backend"], "labeled"],
  ["backend", { problem: "no VXLAN" }, ["backend"], "rejected"],
  ["backend", null, ["backend"], "rejected"],
  ["calico", { localNetworks: ["calico"] }, ["backend"], "unlabeled"],
  ["calico", { localNetworks: ["calico"] }, [], "unlabeled"],
  ["calico", null, ["backend"], "unlabeled"],
])("network %s on the agent %j with the named networks %j: %s", (name, agent, named, expected) => {
  const offer = offerWith(...attributesOf(agent, named));
  const outcomeOf = (container: ContainerInfo | undefined) =>
    container === undefined ? "rejected" : labelsOf(container).length > 0 ? "labeled" : "unlabeled";
  const service = place(app(on(name)), offer);
  const work = job("shop.migrate", { run: on(name) }).run;
  const run = { taskId: "t", jobId: "shop.migrate", runId: "r", index: 0, attempt: 1, work };
  const ofJob = newTaskPlacement(() => undefined)(offer, run, 0);
  for (const placement of [service, ofJob]) {
    const [operation] = placement.kind === "placed" ? placement.operations : [];
    expect(outcomeOf(operation?.launch?.task_infos?.[0]?.container)).toBe(expected);
  }
  const request = { id: "t", cpus: 0.1, mem: 32, command: "true", network: name };
  expect(assign([{ request }], [offer.offer], 0)).toHaveLength(expected === "rejected" ? 0 : 1);
  expect(explainNoFit(request, [offer.offer], 0).includes("no agent can join")).toBe(expected === "rejected");
});

test("a job has the scope of its group and no service name", () => {
  const work = job("a", { run: on("cluster") }).run;
  const run = { taskId: "t", jobId: "Shop.eu.migrate", runId: "r", index: 0, attempt: 1, work };
  const placement = newTaskPlacement(() => undefined)(offerWith(JOINED), run, 0);
  const [operation] = placement.kind === "placed" ? placement.operations : [];
  expect(labelsOf(operation?.launch?.task_infos?.[0]?.container)).toEqual(["tepui.scope=eu.shop"]);
});

const COPY = { TEPUI_TOP_GROUP: "/shop/pr-7" };
const COPY_SCOPES = ["tepui.scope=pr-7.shop", "tepui.top-scope=pr-7.shop"];

test("the job of a copy resolves no short name above the copy's group", async () => {
  const world = new JobsWorld();
  const placeTask = newTaskPlacement(() => undefined);
  let labels: readonly string[] = [];
  world.extraPorts = {
    place(open, request, wallMs) {
      const work = { ...request.work, ...on("cluster") };
      const placement = placeTask(offerWith(JOINED), { ...request, work }, wallMs);
      const [operation] = placement.kind === "placed" ? placement.operations : [];
      labels = labelsOf(operation?.launch?.task_infos?.[0]?.container);
      return placeTask(open, request, wallMs);
    },
  };
  world.start();
  void world.jobs?.define(job("shop.pr-7.report", { labels: COPY }), "upsert");
  await world.advance(1);
  void world.jobs?.start("shop.pr-7.report");
  await world.advance(2);
  expect(labels).toEqual(COPY_SCOPES);
});

test("the release step of a copy resolves no short name above the copy's group", () => {
  const labels = { ...COPY, TEPUI_RELEASE_COMMAND: "migrate" };
  const step = releaseSpecOf(app({ id: "/shop/pr-7/web", ...on("cluster"), labels }));
  const names = labelsOf(step && taskOf(step, offerWith(JOINED)).container);
  expect(names.filter((each) => each.includes("scope="))).toEqual(COPY_SCOPES);
});

function webApp(mapping: object, overrides: Partial<AppDefinition> = {}) {
  const portMappings = [{ containerPort: 8080, name: "http-api", ...mapping }];
  return app({ ...on("cluster"), container: { type: "MESOS", portMappings }, ...overrides });
}

test("a VIP label is on the container port of an unpublished port", () => {
  const task = taskOf(webApp({ labels: { VIP_0: "/web:80" } }), offerWith(JOINED));
  expect(task.discovery?.ports?.ports).toMatchObject([
    { number: 8080, labels: { labels: expect.arrayContaining([{ key: "VIP_0", value: "/web:80" }]) } },
  ]);
});

test("the agent checks an unpublished port, and the scheduler a published one", () => {
  const checks = {
    healthChecks: [{ protocol: "HTTP", path: "/ok" }],
    readinessChecks: [{ path: "/ready" }],
  } as const;
  const launch = (mapping: object) => {
    const spec = webApp(mapping, checks);
    const { place: agent, tasks, operations } = placed(spec, offerWith(JOINED));
    const probes = Object.values(tasks).flatMap((task) => [
      ...healthProbes(spec, task, agent),
      ...readinessProbes(spec, task, agent),
    ]);
    const { health_check, check } = operations[0]?.launch?.task_infos?.[0] ?? {};
    return { probes: probes.map(({ host, port }) => `${host}:${port}`), health_check, check };
  };
  expect(launch({})).toMatchObject({
    probes: [],
    // Three failures at the default interval of 60 s take as long.
    health_check: { http: { port: 8080, path: "/ok" }, interval_seconds: 5, consecutive_failures: 36 },
    check: { http: { port: 8080, path: "/ready" } },
  });
  expect(launch({ hostPort: 31_005 })).toEqual({ probes: ["host1:31005", "host1:31005"] });
});

const MACHINE = {
  hostname: "h",
  ip: "10.0.0.1",
  cpus: 4,
  memMb: 1024,
  diskMb: 1024,
  ports: { begin: 1, end: 1 },
};

test("an installed agent's ports 80 and 443 go only to tasks that request them", () => {
  const offer = offered(agentResources(MACHINE, withInstalledPorts()), { attributes: [JOINED] });
  const hostPortOf = (hostPort: number) => placed(webApp({ hostPort }), offer).tasks._app?.hostPorts;
  expect([80, 443, 0].flatMap(hostPortOf)).toEqual([80, 443, 31_000]);
  const request = {
    id: "t",
    cpus: 1,
    mem: 32,
    command: "true",
    ports: [{ container: 1 }, { container: 2, host: 80 }],
  };
  expect(assign([{ request }], [offer.offer], 0)[0]?.tasks[0]?.hostPorts).toEqual([31_000, 80]);
});

test.each([
  ["cpus:2;", [80, 443, 31_000]],
  [JSON.stringify([scalar("cpus", 2)]), [80, 443, 31_000]],
  ["cpus:2;ports:[5000-6000]", [5_000]],
])("tepui join --resources %s", (resources, starts) => {
  const all = configuredResources(withInstalledPorts(resources));
  expect(all.flatMap(({ ranges }) => ranges?.range ?? []).map(({ begin }) => begin)).toEqual(starts);
  expect(all).toContainEqual(expect.objectContaining(scalar("cpus", 2)));
});
