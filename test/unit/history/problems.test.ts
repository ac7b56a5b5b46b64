// The problems view, and the web UI's verdict on the masters.

import { expect, test } from "vitest";
import { DEPLOYMENT_STUCK_MS, FRAMEWORK_DOWN_MS } from "../../../src/explain/problems/limits.ts";
import { FAULTS_KEY } from "../../../src/frameworks/runtime/faults.ts";
import { FAILURE_MEMORY_MS } from "../../../src/frameworks/runtime/limits.ts";
import { mastersView } from "../../../src/history/views/masters.ts";
import { problemsView } from "../../../src/history/views/problems.ts";
import { readProblemList } from "../../../src/host/doctor/problem-list.ts";
import { checkProblems } from "../../../src/host/doctor/problems.ts";
import { asId, asTerm } from "../../../src/kernel/ids.ts";
import { ok } from "../../../src/kernel/result.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import type { Condition } from "../../../src/state/health/types.ts";
import { NETWORK_TURNED_OFF } from "../../../src/state/network/model.ts";
import { masterProblems } from "../../../web/src/health/master-problems.ts";
import { liveMasters, type MasterStatus, recordedMasters } from "../../../web/src/health/masters.ts";
import { completeRecord } from "../../records/complete.ts";
import { app } from "../frameworks/services/placement/samples.ts";
import { Lab } from "../state/queue/lab.ts";
import { Cluster, scalars } from "../state/support/cluster.ts";
import { joinNetwork, networkReport } from "../state/support/network.ts";

function problemsOf({ state }: Pick<Cluster, "state">, laterMs = 0) {
  const { problems } = problemsView(state, state.wall + laterMs, (packed) => packed);
  return problems.map(({ severity, kind, count = 1 }) => `${severity} ${kind} ${count}`);
}

function raise(cluster: Cluster, condition: Condition): void {
  cluster.do({ kind: "set-condition", condition, isRaised: true });
}

function store(cluster: Cluster, name: string, key: string, owner = "", value = "0"): void {
  cluster.do({
    kind: "change-store",
    store: { owner, name },
    expect: [],
    put: [{ key, value }],
    deleted: [],
  });
}

test("critical problems come first, and many of one kind are counted", () => {
  const cluster = new Cluster();
  const agents = Array.from({ length: 9 }, () => cluster.agent());
  const services = cluster.subscribe({ name: "marathon", failoverTimeoutMs: 3_600_000 });
  store(cluster, "marathon", "lease");
  expect(problemsOf(cluster, DEPLOYMENT_STUCK_MS)).toEqual([]);
  for (const id of agents) raise(cluster, { subject: "agent", id, type: "disk-low" });
  raise(cluster, { subject: "agent", id: agents[8] ?? "", type: "disk-full" });
  for (const id of agents.slice(0, 1)) cluster.disconnectAgent(id);
  cluster.disconnectFramework(services);
  expect(problemsOf(cluster, FRAMEWORK_DOWN_MS)).toEqual([
    "critical scheduler-down 1",
    "critical disk-full 1",
    "warning agent-disconnected 1",
    ...Array(4).fill("warning disk-low 1"),
    "warning disk-low 4",
  ]);
  cluster.wait(600_000);
  cluster.do({ kind: "expire" });
  expect(problemsOf(cluster)[1]).toBe("critical agent-unreachable 1");
});

/** A secured cluster that runs `tepui services`. */
function withServices() {
  const cluster = new Cluster();
  store(cluster, "marathon", "lease", "services");
  const subscribe = (name: string, principal = "services") =>
    cluster.subscribe({ name, principal, failoverTimeoutMs: 3_600_000 });
  const ids = {
    marathon: subscribe("marathon"),
    jobs: subscribe("jobs"),
    docker: subscribe("docker"),
    kubernetes: subscribe("kubernetes-dev"),
  };
  return { cluster, ids, subscribe };
}

function doctorFailures({ state }: Pick<Cluster, "state">, laterMs = FRAMEWORK_DOWN_MS) {
  const findings = checkProblems(problemsView(state, state.wall + laterMs, (packed) => packed).problems);
  return findings
    .filter(({ status }) => status !== "ok")
    .map(({ status, message }) => `${status} ${message.split(":")[0]}`);
}

test("a Kubernetes whose store fills up is a warning, and then critical", () => {
  const { cluster } = withServices();
  const problemsAt = (usedMb: unknown, owner = "services") => {
    const summary = { minNodes: 0, addOns: [], store: { usedMb, quotaMb: 64 } };
    store(cluster, "kubernetes", "summary/dev", owner, JSON.stringify(summary));
    return problemsOf(cluster);
  };
  expect(problemsAt(64, "kim")).toEqual([]);
  expect(problemsAt(51)).toEqual([]);
  expect(problemsAt(52)).toEqual(["warning kubernetes-store-full 1"]);
  expect(problemsAt(63)).toEqual(["critical kubernetes-store-full 1"]);
  expect(problemsAt("many")).toEqual([]);
});

test("the services are down only after a failover would have ended, and are one problem", () => {
  const { cluster, subscribe } = withServices();
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
  expect(doctorFailures(cluster, FRAMEWORK_DOWN_MS - 1)).toEqual([]);
  subscribe("marathon", "tenant");
  expect(doctorFailures(cluster)).toEqual(["failure the services process is down"]);
});

test("the services stay down after the masters have removed their framework", () => {
  const { cluster } = withServices();
  store(cluster, "marathon", "wanted//web", "services");
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
  cluster.wait(7_200_000);
  cluster.do({ kind: "expire" });
  expect(cluster.state.frameworks.size).toBe(0);
  expect(doctorFailures(cluster)).toEqual(["failure the services process is down"]);
});

test("a single built-in framework is down only if it has work", () => {
  const { cluster, ids, subscribe } = withServices();
  for (const id of [ids.jobs, ids.docker, subscribe("kubernetes-mine", "tenant")])
    cluster.disconnectFramework(id);
  expect(doctorFailures(cluster)).toEqual([]);
  store(cluster, "jobs", "job/nightly", "services");
  cluster.disconnectFramework(ids.kubernetes);
  expect(doctorFailures(cluster)).toEqual(
    ["jobs", "kubernetes-dev"].map((name) => `failure the built-in framework ${name} is disconnected`),
  );
});

test("the services framework can be down alone", () => {
  const { cluster, ids } = withServices();
  cluster.disconnectFramework(ids.marathon);
  expect(doctorFailures(cluster)).toEqual(["failure the built-in framework marathon is disconnected"]);
});

test("a framework's failure is listed for a while, and what it has set aside stays listed", () => {
  const cluster = new Cluster();
  const record = (value: unknown) => store(cluster, "gangs", FAULTS_KEY, "", JSON.stringify(value));
  for (const invalid of [null, 0, { last: { at: 0, error: "" }, setAside: "" }, { last: {}, setAside: [] }]) {
    record(invalid);
    expect(problemsOf(cluster)).toEqual([]);
  }
  const last = { at: cluster.state.wall, error: "bug", until: cluster.state.wall + FAILURE_MEMORY_MS };
  record({ last, setAside: [{ ...last, name: "gang /a" }] });
  expect(problemsOf(cluster)).toEqual(["warning framework-failed 1", "warning set-aside 1"]);
  expect(problemsOf(cluster, FAILURE_MEMORY_MS)).toEqual(["warning set-aside 1"]);
});

test("Docker's framework is down while it has containers, and a cluster that never ran the services has no problem", () => {
  const cluster = new Cluster();
  cluster.agent();
  const docker = cluster.subscribe({ name: "docker", failoverTimeoutMs: 3_600_000 });
  cluster.launch("container");
  cluster.disconnectFramework(docker);
  expect(doctorFailures(cluster)).toEqual([]);
  store(cluster, "marathon", "lease");
  expect(doctorFailures(cluster)).toEqual(["failure the built-in framework docker is disconnected"]);
});

test("doctor waits for a framework that is reconnecting", async () => {
  const views = [
    { problems: [], reconnecting: ["marathon"] },
    { problems: ["down"], reconnecting: [] },
  ];
  const listed = await readProblemList(async () => ok(JSON.stringify({ time: 0, ...views.shift() })));
  expect(listed).toEqual(ok(["down"]));
});

test.each([
  [{ error: null, isStale: false }, []],
  [{ error: "no space", isStale: false }, ["warning The last backup of master m1 failed: no space."]],
  [{ error: null, isStale: true }, ["critical Master m1 has no recent backup."]],
])("the web UI reports the backup state %j", (backup, expected) => {
  const own = { ...statusOf("m1", "m1", 1, []), backup } as MasterStatus;
  const masters = liveMasters(mastersView(new Cluster().state, 0), { own, byId: { m1: own } });
  expect(masterProblems(masters, 0).map(({ severity, text }) => `${severity} ${text}`)).toEqual(expected);
});

test("a volume is lost once another agent has its agent's address, and stays so after the removal", () => {
  const cluster = new Cluster();
  const agentId = cluster.agent(scalars({ disk: 100 }));
  cluster.do({ kind: "create-volume", owner: "", name: "data", sizeMb: 1, agentId });
  cluster.disconnectAgent(agentId);
  expect(problemsOf(cluster)).toEqual(["warning agent-disconnected 1"]);
  cluster.agent();
  expect(problemsOf(cluster)).toEqual(["critical volume-lost 1", "warning agent-disconnected 1"]);
  cluster.do({ kind: "unregister-agent", agentId });
  expect(problemsOf(cluster)).toEqual(["critical volume-lost 1"]);
});

test("an agent that has lost the cluster network is a problem, unless it never had it or turned it off", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const id = cluster.agent();
  const report = (problem: string | null) => {
    joinNetwork(cluster, id, networkReport("10.0.0.1", problem === null ? {} : { problem, address: null }));
    return problemsOf(cluster);
  };
  const reports = ["nft is missing", null, "the address is gone", NETWORK_TURNED_OFF, null].map(report);
  expect(reports).toEqual([[], [], ["warning network-broken 1"], [], []]);
});

function statusOf(
  self: string,
  leader: string | null,
  size: number,
  silent: readonly string[],
): MasterStatus {
  const members = Array.from({ length: size }, (_, i) => `m${i + 1}`).map((id) => ({
    ...({ id, apiAddress: `${id}:5050`, kind: "voter" } as const),
    progress: self === leader && id !== self ? { match: 5, isResponding: !silent.includes(id) } : null,
  }));
  return {
    self,
    role: "follower",
    term: 2,
    leader: leader === null ? null : { id: leader },
    commitIndex: 5,
    members: members as readonly object[],
  } as MasterStatus;
}

test.each([
  [1, "m1", [], []],
  [3, "m1", [], []],
  [5, "m1", ["m2"], ["warning Master m2 is down"]],
  [3, "m1", ["m2"], ["critical Quorum is at risk", "critical Master m2 is down"]],
  [
    3,
    null,
    ["m2", "m3"],
    ["critical Quorum is lost", "critical Master m2 is down", "critical Master m3 is down"],
  ],
  [3, null, [], ["critical The masters have no leader"]],
])("%i masters, leader %s, down %j", (size, leader, down: string[], expected: string[]) => {
  const own = statusOf("m1", leader, size, down);
  const statuses = own.members.map(({ id }) => [
    id,
    down.includes(id) ? "unreachable" : statusOf(id, leader, size, down),
  ]);
  const masters = liveMasters(mastersView(new Cluster().state, 0), {
    own,
    byId: Object.fromEntries(statuses),
  });
  const verdicts = masterProblems(masters, 0).map(
    ({ severity, text }) => `${severity} ${text.split(/[:,.]/)[0]}`,
  );
  expect(verdicts).toEqual(expected);
});

test("the quorum of a past moment uses the voters of that moment", () => {
  const cluster = new Cluster();
  const voters = [cluster.state.leader?.memberId ?? "", "m2", "m3"];
  raise(cluster, { subject: "master", id: "m2", type: "down", voters });
  const masters = recordedMasters(mastersView(cluster.state, 0), statusOf("m1", "m1", 5, []));
  expect(masterProblems(masters, 0)[0]?.text).toContain("Quorum is at risk: 2 of 3 masters are up");
});

test("a master that has won an election is not down", () => {
  const cluster = new Cluster();
  const id = cluster.state.leader?.memberId ?? "";
  raise(cluster, { subject: "master", id, type: "down", voters: [id, "m2", "m3"] });
  expect(mastersView(cluster.state, 0).conditions).toEqual([]);
});

test.each([
  [{}, ["warning not-spread 1"]],
  [{ constraints: [["hostname", "CLUSTER"]] }, []],
  [{ cpus: 2 }, []],
  [{ container: { volumes: [{ name: "data", containerPath: "data" }] } }, []],
])("a service with %j on one agent is a problem only if it could spread", (fields, expected) => {
  const cluster = new Cluster();
  const agentId = cluster.agent(scalars({ cpus: 4, mem: 256 }));
  const put = (key: string, value: unknown) =>
    store(cluster, "marathon", key, "", JSON.stringify(completeRecord(key, value)));
  put(
    "spec//web@1",
    app({
      id: "/web",
      version: "1",
      versionInfo: { lastScalingAt: "1", lastConfigChangeAt: "1" },
      instances: 2,
      cpus: 1,
      mem: 32,
      portDefinitions: [],
      ...(fields as object),
    }),
  );
  put("wanted//web", "1");
  const instance = { specId: "/web", specVersion: "1", goal: "Running", condition: "Running", tasks: {} };
  for (const id of ["1", "2"])
    put(`instance/${id}`, { ...instance, id, place: { agentId, host: "first", volumes: [] } });
  expect(problemsOf(cluster)).toEqual([]);
  cluster.agent(scalars({ cpus: 1, mem: 256 }));
  expect(problemsOf(cluster)).toEqual(expected);
});

test.each([
  ["is healthy", {}, []],
  ["has no room", { cpus: 3 }, ["warning deployment-stuck 1"]],
])("the problems of a deployment whose canary %s", async (_, fields, problems) => {
  const lab = new Lab({ cpus: [4], hasStores: true });
  for (const change of [{}, { cmd: "new", ...fields }]) {
    lab.putService("/a/web", { role: "a", cpus: 1, instances: 2, labels: { TEPUI_CANARY: "1" }, ...change });
    await lab.run(20);
  }
  expect(problemsOf(lab.cluster, DEPLOYMENT_STUCK_MS)).toEqual(problems);
});
