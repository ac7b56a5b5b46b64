// How the agent handles containers with their own network namespace.
import { expect, test } from "vitest";
import type { ContainerInfo, TaskInfo } from "../../../../src/contract/types.ts";
import { asId, type ContainerId } from "../../../../src/kernel/ids.ts";
import { commandTask, FRAMEWORK, framework, Rig, runCommand } from "../rig/rig.ts";

const container: ContainerInfo = { type: "MESOS", network_infos: [{ name: "web", groups: ["g"] }] };
const address = { protocol: "IPv4", ip_address: "10.1.0.2" };

test("reports IP addresses in statuses, also after an agent restart, and removes the network with the container", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "run", { container }));
  const reportedNetworks = () => rig.master.statuses("t").at(-1)?.container_status?.network_infos;
  expect(reportedNetworks()).toEqual([{ name: "web", groups: ["g"], ip_addresses: [address] }]);
  expect(rig.machine.launched[0]?.environment).toMatchObject({
    LIBPROCESS_IP: "0.0.0.0",
    MESOS_CONTAINER_IP: "10.1.0.2",
  });

  rig.networks.joined.set(asId<ContainerId>("unknown-container"), {
    namespace: "",
    hostname: "",
    files: [],
    networks: [],
  });
  rig.kill();
  await rig.startAgent();
  expect([...rig.networks.joined.keys()]).toEqual([rig.machine.launched[0]?.id]);
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t" });
  await rig.clock.advance(10_000);
  expect(rig.master.states("t").at(-1)).toBe("TASK_KILLED");
  expect(reportedNetworks()?.[0]?.ip_addresses).toEqual([address]);
  expect(rig.networks.joined.size).toBe(0);
});

test("fails a task with the reason if its network cannot be set up", async () => {
  const rig = new Rig();
  await rig.startAgent();
  rig.networks.failure = "there is no CNI network";
  await rig.run(runCommand("t", "run", { container }));
  expect(rig.master.states("t")).toEqual(["TASK_FAILED"]);
  expect(rig.master.statuses("t")[0]?.message).toContain("there is no CNI network");
  expect(rig.machine.launched).toEqual([]);
});

test("a task group shares its pod's network, which is removed after the last task finishes", async () => {
  const rig = new Rig();
  await rig.startAgent();
  const executor = { executor_id: { value: "pod" }, type: "DEFAULT", container } as const;
  const tasks = ["a", "b"].map((id) => commandTask(id, "run"));
  rig.master.send({ kind: "run-group", framework, executor, tasks });
  await rig.clock.advance(100);
  expect(rig.networks.joined.size).toBe(1);
  const addresses = ["a", "b"].map((id) => rig.master.statuses(id).at(-1)?.container_status?.network_infos);
  expect(addresses).toEqual(["a", "b"].map(() => [expect.objectContaining({ ip_addresses: [address] })]));
  const [first, second] = rig.machine.launched;
  expect(first?.joined).toEqual(second?.joined);
  for (const { id } of rig.machine.launched) rig.machine.exit(id, 0);
  await rig.clock.advance(100);
  expect(rig.networks.joined.size).toBe(0);
});

test("does not recreate a shared network that was already removed, because it would leak", async () => {
  const rig = new Rig();
  await rig.startAgent();
  const executor = { executor_id: { value: "pod" }, type: "DEFAULT", container } as const;
  rig.master.send({ kind: "run-group", framework, executor, tasks: [commandTask("a", "run")] });
  await rig.clock.advance(100);
  rig.networks.joined.clear();
  rig.master.send({ kind: "run-group", framework, executor, tasks: [commandTask("b", "run")] });
  await rig.clock.advance(100);
  expect(rig.master.statuses("b").at(-1)?.message).toContain("whose network it shares has terminated");
  expect(rig.networks.joined.size).toBe(0);
});

test("a task shares the network of a running task only within its framework, role and namespace", async () => {
  const rig = new Rig({ runtime: "containerd" });
  await rig.startAgent();
  const parameters = [{ key: "net", value: "container:owner" }];
  const sharing: ContainerInfo = { type: "DOCKER", docker: { image: "busybox", parameters } };
  const share = (id: string, more: Partial<TaskInfo> = {}) =>
    runCommand(id, "run", { container: sharing, ...more });
  await rig.run(share("early"));
  await rig.run(runCommand("owner", "run", { container }));
  await rig.run(share("sidecar"));
  const resources = (share("").task.resources ?? []).map((each) => ({
    ...each,
    allocation_info: { role: "ops" },
  }));
  await rig.run(share("role", { resources }));
  await rig.run({ ...share("framework"), framework: { ...framework, id: { value: "other" } } });
  await rig.run({
    ...share("namespace"),
    scope: { namespace: "bank", sharedNetworks: [], isConfined: true },
  });
  for (const id of ["early", "role", "framework", "namespace"])
    expect(rig.master.statuses(id)[0]?.message).toContain("no task 'owner'");
  const [owner, sidecar, ...others] = rig.machine.launched;
  expect([sidecar?.joined, others]).toEqual([owner?.joined, []]);
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "sidecar" });
  await rig.clock.advance(10_000);
  expect([rig.master.states("sidecar").at(-1), rig.networks.joined.size]).toEqual(["TASK_KILLED", 1]);
});
