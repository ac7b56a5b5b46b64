// Workload policies on an agent: tasks, nested containers, sessions and policy changes.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY, type WorkloadPolicy } from "../../../../src/access/workload-policy.ts";
import type { ApiClient } from "../../../../src/agents/http/auth.ts";
import { isLimitedMember } from "../../../../src/agents/http/container-calls.ts";
import type { ContainerLaunchRequest } from "../../../../src/agents/supervisor/container-call-types.ts";
import type { ContainerInfo } from "../../../../src/contract/types.ts";
import { commandTask, framework, Rig, runCommand } from "../rig/rig.ts";

const IMAGE = { type: "MESOS", mesos: { image: { type: "DOCKER", docker: { name: "nginx" } } } } as const;
const ORDINARY = { ...IMAGE, network_infos: [{ name: "none" }] };
const HOST_ROOT: ContainerInfo = {
  ...ORDINARY,
  volumes: [{ container_path: "/host", host_path: "/", mode: "RW" }],
};

/** Starts a task under a policy that allows host mounts, then changes to the default policy. */
async function rigWithTask(container: ContainerInfo, role = "shop/web") {
  const rig = new Rig({ runtime: "containerd" });
  let agent = await rig.startAgent();
  const setPolicy = (policy: WorkloadPolicy | null) =>
    rig.master.send({ kind: "policy", namespace: "shop", policy });
  const resources = [
    { name: "cpus", type: "SCALAR", scalar: { value: 1 }, allocation_info: { role } },
  ] as const;
  const run = (id: string, info: ContainerInfo) =>
    rig.run(runCommand(id, "run", { container: info, resources }));
  setPolicy({ ...DEFAULT_WORKLOAD_POLICY, hostMounts: ["/"] });
  await run("a", container);
  setPolicy(DEFAULT_WORKLOAD_POLICY);
  await rig.clock.advance(50);
  const parent = agent.status().tasks[0]?.containerId ?? "";
  let count = 0;
  const launch = async (fields: Partial<ContainerLaunchRequest>) => {
    const request = {
      path: [parent, `c${count++}`],
      kind: "nested",
      command: { value: "run" },
      ...fields,
    } as const;
    const reply = agent.containers.call({ do: "launch", request });
    await rig.clock.advance(50);
    const { status, text } = await reply;
    return status === 200 ? "launched" : text;
  };
  const restart = async () => {
    agent = await rig.startAgent();
  };
  return { rig, resources, run, launch, setPolicy, restart };
}

test("a stricter policy refuses new tasks, and running tasks and their checks continue", async () => {
  const { rig, run, launch, setPolicy } = await rigWithTask(HOST_ROOT);
  await run("b", HOST_ROOT);
  expect(rig.master.statuses("b")[0]?.message).toContain("(rule host-mounts)");
  expect(rig.machine.running()).toHaveLength(1);
  expect(await launch({ kind: "debug", isEphemeral: true })).toBe("launched");
  setPolicy(null);
  await run("c", HOST_ROOT);
  expect(rig.master.states("c")).toContain("TASK_RUNNING");
});

test("a nested container is bound by its parent's policy", async () => {
  const { rig, launch, setPolicy } = await rigWithTask(ORDINARY);
  expect(await launch({})).toBe("launched");
  expect(await launch({ container: IMAGE })).toContain("(rule privileged)");
  setPolicy({ ...DEFAULT_WORKLOAD_POLICY, privileged: true });
  await rig.clock.advance(50);
  expect(await launch({ container: IMAGE })).toBe("launched");
  expect(await launch({ container: HOST_ROOT })).toContain("(rule host-mounts)");
  expect(await launch({ container: { ...IMAGE, network_infos: [{ name: "bridge" }] } })).toContain(
    "(rule host-network)",
  );
  expect(
    await launch({ container: IMAGE, command: { value: "run", uris: [{ value: "/data/a" }] } }),
  ).toContain("(rule host-mounts)");
  expect(await launch({ command: { value: "run", uris: [{ value: "/data/a" }] } })).toContain(
    "does not support: URIs",
  );
});

test("an agent that restarts without a master still enforces the policy", async () => {
  const { rig, launch, restart } = await rigWithTask(ORDINARY);
  rig.master.down = true;
  await restart();
  expect(await launch({ container: HOST_ROOT })).toContain("(rule host-mounts)");
});

test("a member can enter only a task that the policy allows now, and only as its user", async () => {
  const session = { kind: "debug", byMember: true } as const;
  const { launch } = await rigWithTask(ORDINARY);
  expect(await launch(session)).toBe("launched");
  expect(await launch({ ...session, command: { value: "run", user: "0" } })).toContain("the task's own user");
  expect(await launch({ kind: "standalone", path: ["s"], byMember: true })).toContain("standalone");
  const mounting = await rigWithTask(HOST_ROOT);
  expect(await mounting.launch(session)).toContain("(rule host-mounts)");
  expect(await mounting.launch({ kind: "debug" })).toBe("launched");
  const outside = await rigWithTask(HOST_ROOT, "other");
  expect(await outside.launch(session)).toContain("(rule host-mounts)");
  expect(await outside.launch({ container: IMAGE, byMember: true })).toContain("no namespace");
});

test.each([
  ["shared", "TASK_RUNNING"],
  ["containers", "TASK_FAILED"],
])("a task that mounts the directory %s of its pod gets %s", async (path, state) => {
  const { rig, resources } = await rigWithTask(ORDINARY);
  const source = { type: "SANDBOX_PATH", sandbox_path: { type: "PARENT", path } } as const;
  const container = { ...IMAGE, volumes: [{ container_path: "/v", mode: "RW", source }] } as const;
  const pod = { type: "MESOS", network_infos: [{ name: "none" }] } as const;
  const executor = { type: "DEFAULT", executor_id: { value: "pod" }, resources, container: pod } as const;
  const tasks = [commandTask("b", "run", { container, resources })];
  rig.master.send({ kind: "run-group", framework, executor, tasks });
  await rig.clock.advance(200);
  expect(rig.master.states("b").at(-1)).toBe(state);
});

test.each([
  ["member", true],
  ["viewer", true],
  ["operator", false],
] as const)("a developer with the cluster-wide role %s has a member's limits: %s", (role, expected) => {
  const principal = { name: "kim", role, memberships: [{ namespace: "shop", role: "developer" }] } as const;
  expect(isLimitedMember({ principal } as unknown as ApiClient)).toBe(expected);
});
