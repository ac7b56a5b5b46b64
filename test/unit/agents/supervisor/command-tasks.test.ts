// The status updates of a command task, from launch to terminal state.
import { spawnSync } from "node:child_process";
import { describe, expect, test } from "vitest";
import type { TaskInfo } from "../../../../src/contract/types.ts";
import { taskEndOf } from "../../../../src/kernel/declarations/launch-failure.ts";
import { FRAMEWORK, framework, Rig, runCommand, seconds } from "../rig/rig.ts";

async function startRig(options: ConstructorParameters<typeof Rig>[0] = {}): Promise<Rig> {
  const rig = new Rig(options);
  await rig.startAgent();
  return rig;
}

function lastStatus(rig: Rig, taskId: string) {
  return rig.master.statuses(taskId).at(-1);
}

describe("a command task's updates", () => {
  test.each([
    ["exit:0", "TASK_FINISHED", "Command exited with status 0"],
    ["exit:3", "TASK_FAILED", "Command exited with status 3"],
    ["exit:3:500", "TASK_FAILED", "Command exited with status 3"],
  ])("%s reports STARTING, RUNNING, then %s", async (script, state, message) => {
    const rig = await startRig();
    await rig.run(runCommand("t", script));
    await rig.clock.advance(1_000);
    expect(rig.master.states("t")).toEqual(["TASK_STARTING", "TASK_RUNNING", state]);
    expect(lastStatus(rig, "t")?.message).toBe(message);
  });

  test("have the fields that Mesos' command executor sends", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run"));
    const status = lastStatus(rig, "t");
    const [spec] = rig.machine.launched;
    expect(status).toMatchObject({
      task_id: { value: "t" },
      state: "TASK_RUNNING",
      source: "SOURCE_EXECUTOR",
      agent_id: { value: "cluster-S0" },
      executor_id: { value: "t" },
      container_status: {
        container_id: { value: spec?.id },
        network_infos: [{ ip_addresses: [{ protocol: "IPv4", ip_address: "10.0.0.1" }] }],
        executor_pid: 100,
      },
    });
    expect(status?.uuid).toHaveLength(16);
    expect((status?.uuid?.[6] ?? 0) >> 4).toBe(4);
    expect(status?.timestamp).toBeCloseTo(1_700_000_000, -2);
  });

  test("report the reason when the task exceeds its memory limit", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "oom"));
    expect(lastStatus(rig, "t")).toMatchObject({
      state: "TASK_FAILED",
      source: "SOURCE_AGENT",
      reason: "REASON_CONTAINER_LIMITATION_MEMORY",
      message: expect.stringContaining("64 MB"),
    });
    expect(taskEndOf(lastStatus(rig, "t") ?? {})).toMatchObject({ exitCode: 137, peakMemoryBytes: 2 ** 26 });
  });

  test.each(["image-not-found", "unknown-user", "command-not-found", "launch-failed"])(
    "include the runtime's message when the launch fails with %s",
    async (code) => {
      const rig = await startRig();
      await rig.run(runCommand("t", `fail:${code}`));
      expect(rig.master.states("t")).toEqual(["TASK_FAILED"]);
      expect(lastStatus(rig, "t")).toMatchObject({
        source: "SOURCE_AGENT",
        reason: "REASON_CONTAINER_LAUNCH_FAILED",
        message: `Failed to launch container (${code}): scripted ${code}`,
        labels: { labels: [{ key: "tepui.launch.failure", value: code }] },
      });
    },
  );

  test("reflect a single launch, however often the master sends the task", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run"));
    await rig.run(runCommand("t", "run"));
    expect(rig.machine.launched).toHaveLength(1);
  });

  test("follow an extended completion time, also after a restart of the agent", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run", { max_completion_time: seconds(5) }));
    for (const timeLimitMs of [20_000, 20_000, 10_000])
      rig.master.send({ kind: "extend", frameworkId: FRAMEWORK, taskId: "t", timeLimitMs });
    await rig.clock.advance(8_000);
    rig.kill();
    await rig.startAgent();
    await rig.clock.advance(8_000);
    expect(lastStatus(rig, "t")).toMatchObject({ state: "TASK_RUNNING" });
    await rig.clock.advance(5_000);
    expect(lastStatus(rig, "t")).toMatchObject({ reason: "REASON_MAX_COMPLETION_TIME_REACHED" });
  });

  test("report the reason when the task exceeds its completion time", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run", { max_completion_time: seconds(5) }));
    await rig.clock.advance(6_000);
    expect(lastStatus(rig, "t")).toMatchObject({
      state: "TASK_FAILED",
      reason: "REASON_MAX_COMPLETION_TIME_REACHED",
    });
  });
});

describe("the container spec", () => {
  async function launchedSpec(overrides: Partial<TaskInfo>, runtime: "process" | "containerd" = "process") {
    const rig = await startRig({ runtime });
    await rig.run(runCommand("t", "run", overrides));
    return rig.machine.launched[0];
  }

  test("supports the shell and argv forms", async () => {
    expect((await launchedSpec({}))?.argv).toEqual(["/bin/sh", "-c", "run"]);
    const command = { shell: false, value: "/bin/echo", arguments: ["echo", "a", "run"] };
    expect((await launchedSpec({ command }))?.argv).toEqual(["/bin/echo", "a", "run"]);
  });

  test("splits a script that is too long for one argument without changing its behavior", async () => {
    const text = "ä€𝄞'$x`\\\n".repeat(30_000);
    const value = `printf '%s|%s|%s' "$0" "$#" '${text.replaceAll("'", "'\\''")}'`;
    const [program = "", ...args] = (await launchedSpec({ command: { value } }))?.argv ?? [];
    expect(args.every((word) => Buffer.byteLength(word) < 128 * 1024)).toBe(true);
    const result = spawnSync(program, args, { encoding: "utf8" });
    expect(result.stdout === `/bin/sh|0|${text}`, result.stderr.slice(0, 200)).toBe(true);
  });

  test.each([
    [{ shell: false, value: "/bin/echo", arguments: ["echo", "x".repeat(131_072)] }, "MAX_ARGUMENT_BYTES"],
    [
      { value: "run", environment: { variables: [{ name: "A", value: "x".repeat(131_070) }] } },
      "MAX_ARGUMENT_",
    ],
    [{ value: "x".repeat(1_500_000) }, "MAX_COMMAND_BYTES"],
    [
      { value: "run", environment: { variables: [{ name: "A=B", value: "" }] } },
      '"A=B" is not a valid environment variable name',
    ],
    [
      { value: "run", environment: { variables: [{ name: "", value: "x" }] } },
      '"" is not a valid environment variable name',
    ],
    [{ value: "a\0b" }, "NUL byte"],
  ])("rejects a command that cannot be executed with TASK_ERROR: %#", async (command, expected) => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run", { command }));
    expect(lastStatus(rig, "t")).toMatchObject({
      state: "TASK_ERROR",
      reason: "REASON_TASK_INVALID",
      message: expect.stringContaining(expected),
    });
    expect(rig.machine.launched).toEqual([]);
  });

  test("has Mesos' environment variables and the command's", async () => {
    const environment = { variables: [{ name: "FOO", value: "bar" }] };
    const spec = await launchedSpec({ command: { value: "run", environment } });
    expect(spec?.environment).toMatchObject({
      FOO: "bar",
      MESOS_TASK_ID: "t",
      MESOS_EXECUTOR_ID: "t",
      MESOS_FRAMEWORK_ID: FRAMEWORK,
      MESOS_SLAVE_ID: "cluster-S0",
      MESOS_AGENT_ENDPOINT: "10.0.0.1:5051",
      MESOS_ALLOCATION_ROLE: "dev",
      MESOS_SANDBOX: spec?.sandbox,
    });
    expect(spec?.sandbox).toBe(
      `/var/lib/agent/slaves/cluster-S0/frameworks/${FRAMEWORK}/executors/t/runs/${spec?.id}`,
    );
  });

  test("prefers the command's user to the framework's", async () => {
    expect((await launchedSpec({}))?.user).toBe("root");
    expect((await launchedSpec({ command: { value: "run", user: "nobody" } }))?.user).toBe("nobody");
  });

  test("derives limits from the resources, as soft limits if the task sets hard ones", async () => {
    const requested = { cpuMillis: 500, cpuHard: false, memoryBytes: 64 * 1024 * 1024 };
    expect((await launchedSpec({}))?.limits).toEqual(requested);
    const limits = { cpus: { value: 2 }, mem: { value: Number.POSITIVE_INFINITY } };
    expect((await launchedSpec({ limits }))?.limits).toEqual({
      cpuMillis: 500,
      cpuHard: true,
      cpuQuotaMillis: 2000,
      memoryBytes: 0,
      softMemoryBytes: 64 * 1024 * 1024,
    });
  });

  test("takes the image from either form and points MESOS_SANDBOX at the mount", async () => {
    const mesos = { type: "MESOS", mesos: { image: { type: "DOCKER", docker: { name: "a:1" } } } } as const;
    const spec = await launchedSpec({ container: mesos }, "containerd");
    expect(spec?.image).toBe("a:1");
    expect(spec?.environment.MESOS_SANDBOX).toBe("/mnt/mesos/sandbox");
    expect(spec?.agentVariables).toContain("PATH");
    const variables = [{ name: "PATH", value: "/own" }];
    const command = { value: "run", environment: { variables } };
    expect((await launchedSpec({ container: mesos, command }, "containerd"))?.agentVariables).not.toContain(
      "PATH",
    );
    const docker = { type: "DOCKER", docker: { image: "b:2" } } as const;
    expect((await launchedSpec({ container: docker }, "containerd"))?.image).toBe("b:2");
  });
});

describe("rejects an unsupported feature by name", () => {
  const image = { type: "DOCKER", docker: { image: "b:2" } } as const;
  const port = { host_port: 31_000, container_port: 80 };
  const requests: readonly (readonly [string, Partial<TaskInfo>])[] = [
    ["volumes", { container: { type: "MESOS", volumes: [{ mode: "RW", container_path: "/x" }] } }],
    ["port mappings", { container: { type: "MESOS", network_infos: [{ port_mappings: [port] }] } }],
    [
      "rlimit_info",
      { container: { type: "MESOS", rlimit_info: { rlimits: [{ type: "RLMT_CORE", soft: 1 }] } } },
    ],
    ["image", { container: image }],
    ["gpus", { resources: [{ name: "gpus", type: "SCALAR", scalar: { value: 0.5 } }] }],
  ];

  test.each(requests)("%s", async (word, overrides) => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run", overrides));
    expect(rig.machine.launched).toEqual([]);
    expect(rig.master.states("t")).toEqual(["TASK_ERROR"]);
    expect(lastStatus(rig, "t")).toMatchObject({
      reason: "REASON_TASK_INVALID",
      message: expect.stringContaining(word),
    });
  });
});

test("accepts empty feature requests and the host network", async () => {
  const container = {
    type: "MESOS",
    hostname: "",
    network_infos: [{}, { name: "", ip_addresses: [{ protocol: "IPv4" }], port_mappings: [] }],
    linux_info: { share_pid_namespace: false, share_cgroups: true },
    rlimit_info: { rlimits: [] },
  } as const;
  const gpus = { name: "gpus", type: "SCALAR", scalar: { value: 0 } } as const;
  const rig = await startRig();
  await rig.run(runCommand("t", "run", { container, resources: [gpus] }));
  expect(rig.machine.launched).toHaveLength(1);
});

describe("killing", () => {
  test("sends SIGTERM, and SIGKILL only after the grace period", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "stubborn"));
    rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t" });
    await rig.clock.advance(10_000);
    const [term, kill] = rig.machine.signals;
    expect([term?.signal, kill?.signal]).toEqual(["SIGTERM", "SIGKILL"]);
    expect((kill?.atMs ?? 0) - (term?.atMs ?? 0)).toBe(3_000);
    expect(lastStatus(rig, "t")).toMatchObject({
      state: "TASK_KILLED",
      message: "Command terminated with signal Killed",
    });
  });

  test.each([
    ["the task's policy", { kill_policy: { grace_period: seconds(7) } }, undefined, 7_000],
    [
      "the call's policy, which takes precedence",
      { kill_policy: { grace_period: seconds(7) } },
      seconds(1),
      1_000,
    ],
  ])("grace period: %s", async (_name, overrides, call, graceMs) => {
    const rig = await startRig();
    await rig.run(runCommand("t", "stubborn", overrides));
    const killPolicy = call === undefined ? {} : { killPolicy: { grace_period: call } };
    rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t", ...killPolicy });
    await rig.clock.advance(10_000);
    const [term, kill] = rig.machine.signals;
    expect((kill?.atMs ?? 0) - (term?.atMs ?? 0)).toBe(graceMs);
  });

  test("lets a second kill shorten the grace period but not extend it", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "stubborn", { kill_policy: { grace_period: seconds(60) } }));
    const kill = { kind: "kill", frameworkId: FRAMEWORK, taskId: "t" } as const;
    rig.master.send(kill);
    await rig.clock.advance(1_000);
    rig.master.send({ ...kill, killPolicy: { grace_period: seconds(2) } });
    rig.master.send({ ...kill, killPolicy: { grace_period: seconds(100) } });
    await rig.clock.advance(5_000);
    const [term, sigkill] = rig.machine.signals;
    expect(rig.machine.signals).toHaveLength(2);
    expect((sigkill?.atMs ?? 0) - (term?.atMs ?? 0)).toBe(2_000);
  });

  test.each([
    ["back", -3_600_000],
    ["ahead", 3_600_000],
  ])("keeps the grace period when the clock is set %s and the agent restarts", async (_way, aheadMs) => {
    const rig = await startRig();
    await rig.run(runCommand("t", "stubborn", { kill_policy: { grace_period: seconds(60) } }));
    rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t" });
    await rig.clock.advance(1_000);
    rig.wallAheadMs = aheadMs;
    await rig.startAgent();
    await rig.clock.advance(70_000);
    const at = (signal: string) => rig.machine.signals.find((each) => each.signal === signal)?.atMs ?? 0;
    expect(at("SIGKILL") - at("SIGTERM")).toBe(60_000);
  });

  test("sends TASK_KILLING only to frameworks with the capability", async () => {
    const rig = await startRig();
    const aware = { ...framework, capabilities: [{ type: "TASK_KILLING_STATE" }] } as const;
    await rig.run({ ...runCommand("aware", "run"), framework: aware });
    rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "aware" });
    await rig.clock.advance(100);
    expect(rig.master.states("aware").slice(2)).toEqual(["TASK_KILLING", "TASK_KILLED"]);
    const plain = await startRig();
    await plain.run(runCommand("plain", "run"));
    plain.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "plain" });
    await plain.clock.advance(100);
    expect(plain.master.states("plain").slice(2)).toEqual(["TASK_KILLED"]);
  });

  test("never reports TASK_RUNNING for a task that is killed during launch", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "slow:1000"));
    rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t" });
    await rig.clock.advance(2_000);
    expect(rig.master.states("t")).toEqual(["TASK_KILLED"]);
    expect(lastStatus(rig, "t")?.reason).toBe("REASON_TASK_KILLED_DURING_LAUNCH");
    expect(rig.machine.running()).toEqual([]);
  });

  test("kills a removed framework's tasks without sending updates", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run"));
    const before = rig.master.statuses("t").length;
    rig.master.send({ kind: "shutdown-framework", frameworkId: FRAMEWORK });
    await rig.clock.advance(60_000);
    expect(rig.machine.running()).toEqual([]);
    expect(rig.master.statuses("t")).toHaveLength(before);
  });
});

const GANG = { labels: { labels: [{ key: "TEPUI_GANG", value: "run" }] } };
const onNetwork = (name: string) => ({ container: { type: "MESOS", network_infos: [{ name }] } }) as const;
const OWN_INTERFACE = { variables: [{ name: "NCCL_SOCKET_IFNAME", value: "ib" }] };

test.each([
  [GANG, ["bond0", "=bond0", "10.0.0.1"]],
  [{ ...GANG, command: { value: "run", environment: OWN_INTERFACE } }, ["bond0", "ib", "10.0.0.1"]],
  [{ ...GANG, ...onNetwork("bridge") }, ["eth0", "=eth0", undefined]],
  [{ ...GANG, ...onNetwork("none") }, ["lo", "=lo", undefined]],
  [{}, [undefined, undefined, undefined]],
])("a task with %j gives Gloo, NCCL and Spark %j", async (fields, expected) => {
  const rig = new Rig({ settings: { hostInterface: () => ({ name: "bond0", address: "10.0.0.1" }) } });
  await rig.startAgent();
  await rig.run(runCommand("t", "run", fields));
  const { environment } = rig.machine.launched[0] ?? expect.unreachable();
  const names = ["GLOO_SOCKET_IFNAME", "NCCL_SOCKET_IFNAME", "SPARK_LOCAL_IP"];
  expect(names.map((name) => environment[name])).toEqual(expected);
});
