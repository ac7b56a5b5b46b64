// Addresses and named volumes for a custom executor that starts containers itself.
import { expect, test } from "vitest";
import type { ExecutorStream } from "../../../../src/agents/agent-types.ts";
import type { RunTask } from "../../../../src/contract/agent-protocol.ts";
import { DELEGATED_ADDRESSES_MAX } from "../../../../src/contract/limits.ts";
import { namedVolume } from "../../../../src/contract/named-volumes.ts";
import type { TaskInfo } from "../../../../src/contract/types.ts";
import { executorInfo, FRAMEWORK, Rig, runCommand, runInExecutor } from "../rig/rig.ts";

const IDS = { framework_id: { value: FRAMEWORK }, executor_id: { value: "e" } };
const STREAM: ExecutorStream = { id: "stream", send: () => undefined, close: () => undefined };

const addresses = (value: string) => ({ labels: { labels: [{ key: "tepui.network-addresses", value }] } });

function inExecutor(taskId: string, more: Partial<TaskInfo> = {}, executorId = "e"): RunTask {
  const run = runInExecutor(taskId, executorInfo(executorId));
  return { ...run, task: { ...run.task, ...more } };
}

test("only the first task's statuses have the addresses, also after an agent restart, until the executor ends", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(inExecutor("first", addresses(" 2 ")));
  await rig.run(inExecutor("second"));
  const network = JSON.parse(rig.machine.launched[0]?.environment.TEPUI_NETWORK ?? "");
  expect(network.addresses).toEqual(["10.1.0.100", "10.1.0.101"]);

  rig.kill();
  const { executors } = await rig.startAgent();
  await executors.call({ ...IDS, type: "SUBSCRIBE", subscribe: {} }, STREAM);
  const reported = async (taskId: string, id: number) => {
    const uuid = new Uint8Array(16).fill(id).with(6, 0x40).with(8, 0x80);
    const status = {
      task_id: { value: taskId },
      state: "TASK_RUNNING",
      source: "SOURCE_EXECUTOR",
      uuid,
    } as const;
    await executors.call({ ...IDS, type: "UPDATE", update: { status } }, STREAM);
    await rig.clock.advance(20);
    const infos = rig.master.statuses(taskId).at(-1)?.container_status?.network_infos;
    return infos?.map(({ name, ip_addresses }) => [name, ip_addresses?.length]);
  };
  expect(await reported("first", 1)).toEqual([
    [undefined, 1],
    ["cluster", 2],
  ]);
  expect(await reported("second", 2)).toEqual([[undefined, 1]]);

  expect(rig.networks.delegated.size).toBe(1);
  rig.master.send({ kind: "shutdown-framework", frameworkId: FRAMEWORK });
  await rig.clock.advance(60_000);
  expect(rig.networks.delegated.size).toBe(0);
});

test("refuses the label where it cannot take effect, and above DELEGATED_ADDRESSES_MAX", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(inExecutor("first", addresses(`${DELEGATED_ADDRESSES_MAX}`)));
  await rig.run(inExecutor("later", addresses("1")));
  await rig.run(runCommand("command", "run", addresses("1")));
  await rig.run(inExecutor("large", addresses(`${DELEGATED_ADDRESSES_MAX + 1}`), "other"));
  expect(rig.machine.launched).toHaveLength(1);
  expect(["later", "command", "large"].map((id) => rig.master.statuses(id)[0]?.message)).toEqual([
    expect.stringContaining("a task that starts a custom executor"),
    expect.stringContaining("a task that starts a custom executor"),
    expect.stringContaining("DELEGATED_ADDRESSES_MAX"),
  ]);
});

test("links a task's named volume into a running executor's sandbox, unless its path is absolute", async () => {
  const rig = new Rig();
  const { executors } = await rig.startAgent();
  const named = { owner: "", name: "data", initialized: false };
  const volumes = [{ role: "-volumes", id: "v", since: 1, source: null, named }];
  rig.master.send({ kind: "volumes", registration: "cluster-S0 1", asOf: 1_000, volumes });
  await rig.run(inExecutor("first"));
  await executors.call({ ...IDS, type: "SUBSCRIBE", subscribe: {} }, STREAM);
  const mounts = [
    namedVolume({ name: "data", containerPath: "volumes/data" }),
    namedVolume({ name: "other", containerPath: "/other" }),
  ];
  await rig.run(inExecutor("second", { container: { type: "MESOS", volumes: mounts } }));
  expect(rig.machine.attached).toMatchObject([{ target: "volumes/data", named: { name: "data" } }]);
});
