// Which cause decides why work waits, and which causes count as problems.
import { expect, test } from "vitest";
import { pendingReason } from "../../../src/explain/cluster/pending-reason.ts";
import { why, whyJson } from "../../../src/explain/cluster/why.ts";
import {
  closedReasonOf,
  createDiagnosisEnvironment,
  permanentReasonOf,
} from "../../../src/explain/stores/environment.ts";
import { type ContainerState, diagnoseContainer } from "../../../src/explain/workloads/container.ts";
import type { Demand } from "../../../src/frameworks/sdk/pure.ts";
import {
  formatPlannedTask,
  parsePlannedTask,
} from "../../../src/frameworks/shared/placement/planned-task.ts";
import { queueView } from "../../../src/history/index.ts";
import { diagnoseByName } from "../../../src/history/views/diagnoses.ts";
import { problemsView } from "../../../src/history/views/problems.ts";
import { pendingView } from "../../../src/history/views/queue/pending.ts";
import { asId } from "../../../src/kernel/ids.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { createReadFilter } from "../../../src/state/read-filter.ts";
import { completeRecord } from "../../records/complete.ts";
import { scalars } from "../state/support/cluster.ts";
import { createNamespace } from "../state/support/namespaces.ts";
import { demand, PreemptingCluster } from "../state/support/preempting-cluster.ts";

/** The agent with 4 CPUs is full, and the one with 8 is disconnected. */
function threeAgents() {
  const cluster = new PreemptingCluster();
  const small = cluster.cpuAgent(1, scalars({ mem: 512 }));
  cluster.run(cluster.team("bank"), cluster.cpuAgent(4, scalars({ mem: 64 })), { a: 4 });
  cluster.disconnectAgent(cluster.cpuAgent(8));
  cluster.quota("small", {}, { cpus: 0.5 });
  return { cluster, small, state: cluster.state };
}

const messagesOf = (state: ClusterState) =>
  queueView(state, state.wall, {}, String).rows.map(({ message }) => message);
const problemsOf = (state: ClusterState) =>
  problemsView(state, state.wall, String).problems.flatMap(({ kind, text }) =>
    kind === "never-fits" ? text : [],
  );

test.each<[Partial<Demand>, boolean, string]>([
  [{}, false, "the resources have not been offered to the scheduler yet"],
  [
    { resources: { cpus: 2 } },
    false,
    "no eligible agent has 2 CPUs free (the most is 0); wait for tasks to end, or add an agent",
  ],
  [
    { resources: { cpus: 5 } },
    false,
    "agent host (S2) has been disconnected since 1970-01-01T00:17:40Z, and the task would fit there; repair that agent, or add another",
  ],
  [
    { resources: { cpus: 9 } },
    true,
    "no agent has 9 CPUs (the largest has 8); request less, or add a larger agent",
  ],
  [
    { resources: { gpus: 1 } },
    true,
    "no agent has 1 GPU (the largest has 0); request less, add a larger agent, or have any withdrawn GPUs repaired",
  ],
  [
    { resources: { cpus: 2, mem: 128 } },
    true,
    "no eligible agent has 128 MB of memory (the largest has 64); request less, or add a larger agent",
  ],
  [
    { namedVolumes: ["a", "b"].map((containerPath) => ({ name: "new", containerPath })) },
    true,
    "no agent has 128 MB of disk (the largest has 0); request less, or add a larger agent",
  ],
  [
    { role: "small" },
    true,
    "the task needs 1 CPU, and role small has a limit of 0.5; request less, or ask a cluster operator to raise the limit",
  ],
  [{ networks: ["cluster"] }, true, "no agent can join the network cluster; tepui network ls shows why"],
  [
    { ports: [8080] },
    true,
    "no agent offers port 8080; use one that is offered (by default 31000-32000), or restart an agent with --resources 'ports:[80-80,443-443,8080-8080,31000-32000]'",
  ],
])("a task with %j never fits: %s", (fields, isPermanent, text) => {
  const { state } = threeAgents();
  const task = { resources: { cpus: 1 }, ...fields };
  expect(createDiagnosisEnvironment(state, "jobs").placement({ demand: task })[0]).toMatchObject({
    text,
    isPermanent,
  });
  const planned = parsePlannedTask(formatPlannedTask(task));
  expect(planned.ok && permanentReasonOf(state, { demand: planned.value })?.text).toBe(
    isPermanent ? text : undefined,
  );
});

test.each([
  ["a long list of hostnames", [Array.from({ length: 100 }, (_, at) => `host-${at}`).join("|")], true],
  ["a regex with a huge program", ["[a-z]{1000}".repeat(9)], false],
  ["more regexes than stay compiled", Array.from({ length: 129 }, (_, at) => `h${at}`), false],
])("the limits of a dry run's constraints: %s", (_, regexes, isAccepted) => {
  const constraints = regexes.map((matches) => [{ agent: "hostname", matches } as const]);
  expect(parsePlannedTask(formatPlannedTask({ resources: {}, constraints })).ok).toBe(isAccepted);
});

test.each([
  [1, undefined],
  [2, "the task can run only on host, which is short of 1 CPU; request less"],
])("an outside framework's task of %d CPUs has one reason everywhere", (cpus, text) => {
  const { cluster, small, state } = threeAgents();
  const frameworkId = cluster.team("shop", { demands: [demand("shop", cpus, { agentId: small })] });
  const report = why(state, state.time, { frameworkId });
  expect(report && pendingReason(JSON.parse(whyJson(report)))).toBe(text);
  expect(messagesOf(state)).toEqual([text ?? "it is about to start"]);
  expect(pendingView(state, String).rows.map(({ reason }) => reason)).toEqual(messagesOf(state));
  expect(problemsOf(state)).toEqual(text === undefined ? [] : [`Task work cannot start: ${text}.`]);
});

test("a pod that is too large only for the running nodes is no problem", () => {
  const { cluster, small, state } = threeAgents();
  state.builtInPrincipal = "";
  const demands = [2, 9].map((cpus) => demand("shop", cpus, { name: `default/${cpus}`, agentIds: [small] }));
  cluster.request(cluster.subscribe({ name: "kubernetes-dev", roles: [asId("shop")] }), { demands });
  expect(problemsOf(state)).toEqual([expect.stringContaining("default/9 cannot start")]);
});

test("a cluster without agents makes no work a problem", () => {
  const cluster = new PreemptingCluster();
  cluster.team("shop", { demands: [demand("shop", 1)] });
  expect(messagesOf(cluster.state)).toEqual([expect.stringContaining("no agent is registered")]);
  expect(problemsOf(cluster.state)).toEqual([]);
});

test("a member does not learn whose guarantee is in the way", () => {
  const cluster = new PreemptingCluster({ preemption: false });
  for (const name of ["bank", "shop"]) cluster.do(createNamespace(name));
  cluster.cpuAgent(2);
  cluster.quota("bank", { cpus: 2 });
  cluster.team("shop", { demands: [demand("shop", 1)] });
  expect(messagesOf(cluster.state)).toEqual([expect.stringContaining("held for the guarantee of bank")]);
  const state = createReadFilter(undefined, "shop")?.state(cluster.state) ?? cluster.state;
  expect(messagesOf(state)).toEqual([expect.stringContaining("held for the guarantee of (other)")]);
  expect(JSON.stringify(queueView(state, state.wall, {}, String))).not.toContain("bank");
});

const MOUNT = { containerPath: "data", mode: "RW", persistent: { type: "mount", size: 10, constraints: [] } };

test.each([
  [
    { constraints: [["hostname", "UNIQUE"]] },
    "no agent satisfies @hostname UNIQUE; change the constraint, or add an agent that satisfies it",
  ],
  [
    { container: { type: "MESOS", volumes: [MOUNT] } },
    "no agent has a suitable mount disk for a volume of 10 MB; change the volume, or add such a disk to an agent",
  ],
])("the queue knows of a service's %j, which its demand has lost", (fields, text) => {
  const cluster = new PreemptingCluster();
  const agentId = cluster.cpuAgent(4);
  const definition = {
    id: "/web",
    version: "v1",
    cpus: 1,
    mem: 0,
    disk: 0,
    instances: 2,
    role: "*",
    ...fields,
  };
  const place = { agentId, host: "host", attributes: [], volumes: [] };
  const put = Object.entries({
    "wanted//web": "v1",
    "spec//web@v1": { kind: "app", definition },
    "instance/a": {
      id: "a",
      specId: "/web",
      specVersion: "v1",
      goal: "Running",
      condition: "Running",
      place,
    },
  }).map(([key, value]) => ({ key, value: JSON.stringify(completeRecord(key, value)) }));
  cluster.state.builtInPrincipal = "";
  cluster.do({ kind: "change-store", store: { owner: "", name: "marathon" }, expect: [], put, deleted: [] });
  cluster.request(cluster.subscribe({ name: "marathon" }), {
    demands: [demand("*", 1, { name: "/web", excludedAgentIds: [agentId] })],
  });
  expect(diagnoseByName(cluster.state, "web", String)[0]?.causes.at(-1)).toMatchObject({
    isPermanent: true,
    text,
  });
  expect(messagesOf(cluster.state)).toEqual([text]);
});

test.each([false, true])(
  "a container on an unreachable agent has a remedy, unless it has volumes: %s",
  (hasVolumes) => {
    const container = {
      task: { phase: "running", isUnreachable: true },
      home: { agentId: "S1", hostname: "one" },
      error: "",
    } as ContainerState;
    const { causes } = diagnoseContainer("/web", container, { reasons: [], hasVolumes, isHomeAbsent: true });
    const message = hasVolumes ? /one is unreachable$/ : /one is unreachable; .*tepui agents mark-gone S1/;
    expect(causes).toEqual([{ kind: "container-state", message: expect.stringMatching(message) }]);
  },
);

test("maintenance of every suitable agent decides before a limit, and a dry run reports it", () => {
  const cluster = new PreemptingCluster();
  const [agentId, shop] = [cluster.cpuAgent(4), cluster.team("shop")];
  cluster.run(shop, agentId, { a: 1 });
  cluster.quota("shop", {}, { cpus: 1 });
  cluster.request(shop, { demands: [demand("shop", 1, { agentId })] });
  const dryRun = () => closedReasonOf(cluster.state, { demand: { resources: { cpus: 4 } } })?.text;
  expect([...messagesOf(cluster.state), dryRun()]).toEqual([expect.stringContaining("its limit"), undefined]);
  const unavailability = { start: 0n, duration: 86_400_000_000_000n };
  cluster.do({
    kind: "update-maintenance-schedule",
    windows: [{ machines: [{ hostname: "host" }], unavailability }],
  });
  const closed = expect.stringContaining("in maintenance; wait until 1970-01-02T00:00:00Z");
  expect([...messagesOf(cluster.state), dryRun()]).toEqual([closed, closed]);
});
