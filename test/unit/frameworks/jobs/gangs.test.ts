// The addresses and variables of a gang's tasks, its end, and the gangs that can never start.

import { expect, test } from "vitest";
import type { Offer, Resource } from "../../../../src/contract/types.ts";
import { describeDiagnosis } from "../../../../src/explain/causes/format.ts";
import { createDiagnosisEnvironment } from "../../../../src/explain/stores/environment.ts";
import { diagnoseJob } from "../../../../src/explain/workloads/job.ts";
import { GANG_PEERS_MAX } from "../../../../src/frameworks/jobs/core/limits.ts";
import { checkGang } from "../../../../src/frameworks/jobs/definitions/gangs.ts";
import { parseJob } from "../../../../src/frameworks/jobs/definitions/parse.ts";
import type { RunSpec } from "../../../../src/frameworks/jobs/definitions/types.ts";
import { gangPortPosition } from "../../../../src/frameworks/jobs/gang-task.ts";
import { newTaskPlacement } from "../../../../src/frameworks/jobs/place-task.ts";
import { openOffer, unusedOf } from "../../../../src/frameworks/sdk/placement/offer.ts";
import type { Namespaces } from "../../../../src/frameworks/shared/definitions/namespaces.ts";
import type { Address } from "../../../../src/kernel/address.ts";
import { portResources } from "../../../../src/placement/room.ts";
import { FOREVER, Lab } from "../../state/queue/lab.ts";
import { scalars } from "../../state/support/cluster.ts";
import { createNamespace } from "../../state/support/namespaces.ts";
import { PreemptingCluster } from "../../state/support/preempting-cluster.ts";
import { job } from "./world.ts";

const scalar = (name: string, value: number): Resource => ({ name, type: "SCALAR", scalar: { value } });
const SCALARS = [scalar("cpus", 4), scalar("mem", 1_000), scalar("gpus", 4)];
const PORTS: Resource = {
  name: "ports",
  type: "RANGES",
  ranges: { range: [{ begin: 31_000, end: 31_001 }] },
};
const OFFER: Offer = {
  id: { value: "O1" },
  framework_id: { value: "F" },
  agent_id: { value: "S1" },
  hostname: "host1",
  url: { scheme: "http", address: { ip: "fd00::1", port: 5051 } },
  attributes: [{ name: "tepui.network", type: "TEXT", text: { value: "cluster" } }],
};
const CLUSTER = { networks: [{ mode: "container", name: "cluster" }] } as const;
const PEERS = [
  { host: "fd00::2", port: 31_500 },
  { host: "10.0.0.3", port: 31_600 },
];

const gang = (run: Partial<RunSpec> = {}) => job("a", { run: { gang: true, instances: 2, ...run } }).run;

function place(
  work: RunSpec,
  resources: Offer["resources"],
  taskId = "t",
  peers: readonly Address[] = PEERS,
) {
  const request = { taskId, jobId: "a", runId: "r", index: 1, attempt: 1, work, peers };
  const placement = newTaskPlacement(() => undefined)(
    openOffer({ ...OFFER, resources: resources ?? [] }),
    request,
    0,
  );
  if (placement.kind === "rejected") return undefined;
  const task = placement.operations[0]?.launch?.task_infos?.[0];
  const variables = task?.command?.environment?.variables ?? [];
  return {
    ...placement,
    unused: unusedOf(placement.remaining),
    task,
    env: Object.fromEntries(variables.map(({ name, value }) => [name, value])),
  };
}

test("on the host network, each task takes a port of its own, and gets the variables of torchrun", () => {
  const first = place(gang({ gpus: 2, env: { LOCAL_RANK: "mine" } }), [...SCALARS, PORTS]);
  const port = first?.address?.port ?? 0;
  expect(first?.task?.resources).toContainEqual({
    ...PORTS,
    ranges: { range: [{ begin: port, end: port }] },
  });
  expect(first?.env).toMatchObject({
    RANK: "1",
    LOCAL_RANK: "mine",
    WORLD_SIZE: "2",
    MASTER_ADDR: "fd00::2",
    MASTER_PORT: "31500",
    PET_NODE_RANK: "1",
    PET_NNODES: "2",
    PET_NPROC_PER_NODE: "2",
    PET_MASTER_ADDR: "[fd00::2]",
    PET_MASTER_PORT: "31500",
    GANG_ADDR: "fd00::1",
    GANG_PORT: `${port}`,
    GANG_PEERS: "[fd00::2]:31500,10.0.0.3:31600",
  });
  const second = place(gang(), first?.unused);
  expect([port, second?.address?.port].sort()).toEqual([31_000, 31_001]);
  expect(place(gang(), second?.unused)).toBeUndefined();
});

test("on the cluster network, a task has a name that only this launch uses, and no host port", () => {
  const work = gang({ ...CLUSTER, docker: { image: "torch" } });
  const [first, again, next] = ["t.1", "t.1", "t.2"].map((id) => place(work, SCALARS, id));
  const name = first?.address?.host;
  expect(name).toMatch(/^rank-1-\w+$/);
  expect([again?.address?.host === name, next?.address?.host === name]).toEqual([true, false]);
  expect(first?.task?.container).toMatchObject({
    hostname: name,
    network_infos: [{ name: "cluster", labels: { labels: [{ key: "tepui.alias", value: name }] } }],
  });
});

test("a hundred attempts get a hundred ports, so that a task that is left behind joins no later one", () => {
  const request = { taskId: "t", jobId: "a", runId: "r", index: 0, work: gang() };
  const portOf = (attempt: number) => Math.floor(1_000 * gangPortPosition({ ...request, attempt }));
  expect(new Set(Array.from({ length: 100 }, (_, at) => portOf(at + 1))).size).toBe(100);
});

test("a plain process gets its ulimits", () => {
  const ulimits = ["memlock=1", " MEMLOCK=-1", "nofile=10:20"];
  expect(place(gang({ ulimits }), [...SCALARS, PORTS])?.task?.container?.rlimit_info).toEqual({
    rlimits: [{ type: "RLMT_MEMLOCK" }, { type: "RLMT_NOFILE", soft: 10, hard: 20 }],
  });
  expect(parseJob({ id: "a", run: { cmd: "true", ulimits: ["memory=1"] } }).ok).toBe(false);
});

test("only a gang gets ranks, and only up to GANG_PEERS_MAX tasks get all peers", () => {
  const has = (name: string, run: Partial<RunSpec>) =>
    name in { ...place(gang(run), [...SCALARS, PORTS])?.env };
  expect(has("RANK", { gang: false })).toBe(false);
  expect([0, 1].map((more) => has("GANG_PEERS", { instances: GANG_PEERS_MAX + more }))).toEqual([
    true,
    false,
  ]);
});

test("untilRank0 stops the other tasks when rank 0 succeeds, also across a crash", async () => {
  const lab = new Lab({ cpus: [2, 2] });
  const behave = (taskId: string) => (taskId.split(".")[1] === "0" ? { runMs: 5_000 } : { stopMs: 5_000 });
  await lab.job("dask", FOREVER, { gang: true, instances: 3, untilRank0: true }, behave);
  await lab.run(6);
  lab.jobs.crash(500);
  await lab.run(30);
  expect(lab.runOf("dask")).toMatchObject({ live: 0, run: { end: { outcome: "succeeded" } } });
});

test("a retry gives all ranks their retries back, also those that had succeeded", async () => {
  const lab = new Lab({ cpus: [2] });
  // Rank 0 fails in the first attempt and then succeeds. Rank 1 fails in the second and the third.
  const behave = (taskId: string) => {
    const [, index, attempt = 0] = taskId.split(".").map(Number);
    return index === 0 ? { runMs: 1_000, fails: attempt === 1 } : { runMs: 3_000, fails: attempt < 4 };
  };
  await lab.job(
    "train",
    0,
    { gang: true, instances: 2, restart: { policy: "ON_FAILURE", retries: 1 } },
    behave,
  );
  await lab.run(30);
  const { run } = lab.runOf("train") ?? expect.unreachable();
  expect(run.end?.outcome).toBe("failed");
  void lab.jobs.api?.retry(run, { work: run.work, all: false });
  await lab.run(30);
  expect([lab.starts("train").length, lab.runOf("train")?.run.end?.outcome]).toEqual([8, "succeeded"]);
});

test.each<[Partial<RunSpec>, string | undefined]>([
  [{ instances: 3 }, undefined],
  [{ instances: 4 }, "--max host-ports=N"],
  [{ ...CLUSTER, instances: 4 }, undefined],
  [{ ...CLUSTER, instances: 5 }, "--max addresses=N"],
  [{ instances: 6 }, "limit tasks (5)"],
  [{ instances: 6, gang: false }, undefined],
  [{ networks: [{ mode: "container/bridge" }] }, "on the network bridge"],
  [{ networks: [{ mode: "container/bridge" }], instances: 1 }, undefined],
  [{ networks: [{ mode: "container", name: "calico" }] }, "on the network calico"],
  [{ docker: { image: "a", parameters: [{ key: "net", value: "host" }] } }, "with networks"],
])("a gang with %j is refused with: %s", (run, message) => {
  const policies = new Map([["lab", { max: { tasks: 5, hostPorts: 3, addresses: 4 } }]]);
  const namespaces = {
    policies,
    hasClusterNetwork: true,
    localNetworks: ["calico"],
  } as unknown as Namespaces;
  expect(checkGang("lab.a", gang(run), namespaces)?.error).toEqual(
    message && expect.stringContaining(message),
  );
});

const VOLUME = { docker: { image: "a" }, volumes: [{ name: "data", containerPath: "/data" }] };

test.each<[Partial<RunSpec>, { limit: number; share?: number } | null, string]>([
  [{ instances: 8 }, null, "have not been offered"],
  [{ instances: 80, cpus: 0.1, mem: 1 }, null, "have not been offered"],
  [{ instances: 5, cpus: 1.5 }, null, "the gang has 5 tasks, and the eligible agents can run at most 4"],
  [{ instances: 5, ...VOLUME }, null, "keeps the gang's 5 tasks on one agent, which can run at most 4"],
  [{ instances: 7 }, { limit: 6.4, share: 80 }, "tepui namespace update lab --max share=100"],
  [{ instances: 4 }, { limit: 3.2, share: 40 }, "have not been offered"],
  [{ instances: 4 }, { limit: 3 }, "the gang needs 4 CPUs, and role lab has a limit of 3;"],
])("the diagnosis of a gang with %j and the limit %j says: %s", (run, quota, text) => {
  const cluster = new PreemptingCluster();
  for (const _ of [1, 2])
    cluster.cpuAgent(4, [
      ...scalars({ disk: 200, mem: 1_000 }),
      ...portResources(Array.from({ length: 40 }, (_, at) => 31_000 + at)),
    ]);
  cluster.do(createNamespace("other"));
  cluster.do(createNamespace("lab", { policy: { max: { share: quota?.share ?? 100 } } }));
  if (quota !== null && quota.share === undefined) cluster.quota("lab", {}, { cpus: quota.limit });
  const work = gang({ role: "lab", ...run });
  const active = {
    id: "r",
    jobId: "lab.a",
    work,
    createdAt: 0,
    launchBy: 0,
    cause: { kind: "request" },
  } as const;
  const diagnosis = diagnoseJob(
    "lab.a",
    [{ run: active, tasks: [] }],
    undefined,
    createDiagnosisEnvironment(cluster.state, "jobs"),
  );
  expect(describeDiagnosis(diagnosis).causes).toMatchObject([{ text: expect.stringContaining(text) }]);
});
