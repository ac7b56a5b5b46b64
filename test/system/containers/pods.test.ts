// Tests pods with real processes and containers. Their tasks share a network, volumes and limits, and terminate
// together.
// Guards: nothing.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  Framework,
  hasEnded,
  launchGroup,
  type TaskInfo,
  taskInfo,
} from "../../../src/frameworks/sdk/index.ts";
import { chooseRuntime, type PreparedRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { collectStatuses } from "../../support/task-ledger.ts";

type Container = NonNullable<TaskInfo["container"]>;
type Volume = NonNullable<Container["volumes"]>[number];

describe.each(["process", "containerd"] as const)("pods with the %s runtime", (kind) => {
  let directory: string;
  let runtime: PreparedRuntime;
  let cluster: TestCluster;

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "tepui-pods-"));
    runtime = await chooseRuntime(kind, directory);
    cluster = await startTestCluster({ masters: 1, agents: 1, agentFlags: runtime.agentFlags });
    await cluster.ready();
  });
  afterAll(async () => {
    await cluster?.destroy();
    await runtime?.close();
    await rm(directory, { recursive: true, force: true });
  });

  /**
   * @param until the tasks that must terminate
   * @param volumes mounted in every task
   * @returns each task's last status
   */
  async function runPod(
    commands: Readonly<Record<string, string>>,
    until: readonly string[],
    container: Partial<Container> = {},
    volumes: readonly Volume[] = [],
  ) {
    const framework = new Framework({ masters: cluster.apis, name: "pods" });
    const statuses = collectStatuses(framework);
    const image = runtime.image === null ? {} : { image: runtime.image };
    let isLaunched = false;
    framework.on("offers", ([offer, ...others]) => {
      if (offer === undefined || isLaunched) return;
      isLaunched = true;
      const tasks = Object.entries(commands).map(([id, command]): TaskInfo => {
        const info = taskInfo(id, { id, cpus: 0.1, mem: 64, command, ...image }, offer);
        return { ...info, container: { type: "MESOS", ...info.container, volumes } };
      });
      void framework.accept(
        [offer],
        [launchGroup(tasks, { info: { container: { type: "MESOS", ...container } } })],
      );
      if (others.length > 0) void framework.decline(others);
    });
    await framework.start();
    const last = () => new Map([...statuses].map(([id, all]) => [id, all.at(-1)]));
    await eventually("the tasks to terminate", () => {
      const ended = [...last()].filter(([, status]) => status !== undefined && hasEnded(status));
      const ids = ended.map(([id]) => id);
      return statuses.size === Object.keys(commands).length && until.every((id) => ids.includes(id));
    });
    await framework.stop({ teardown: true });
    return last();
  }

  test("tasks reach each other over the pod's private loopback", async () => {
    const wget = "busybox wget -q -O - http://127.0.0.1:80/";
    const commands = {
      server: "echo hello > index.html; exec busybox httpd -f -p 127.0.0.1:80",
      client: `until ${wget} > got; do sleep 0.1; done; grep -q hello got`,
    };
    // The pod has only a loopback interface.
    const states = await runPod(commands, ["client"], { network_infos: [{ name: "none" }] });
    expect(states.get("client")).toMatchObject({ state: "TASK_FINISHED" });
    expect(states.get("server")).toMatchObject({ state: "TASK_RUNNING" });
  });

  test("a failed task kills the other tasks", async () => {
    const states = await runPod({ failing: "sleep 0.5; exit 3", other: "exec sleep 1000" }, [
      "failing",
      "other",
    ]);
    expect(states.get("failing")).toMatchObject({ state: "TASK_FAILED" });
    expect(states.get("other")).toMatchObject({ state: "TASK_KILLED" });
  });

  test("tasks can mount the executor's volumes", async () => {
    await writeFile(join(directory, "settings"), "well\n");
    const of = (path: string) => ({ type: "SANDBOX_PATH", sandbox_path: { type: "PARENT", path } }) as const;
    const states = await runPod(
      { reader: "grep -q well etc/settings && grep -q well copy" },
      ["reader"],
      { volumes: [{ container_path: "conf", host_path: directory, mode: "RW" }], linux_info: {} },
      [
        { container_path: "etc", mode: "RW", source: of("conf") },
        { container_path: "copy", mode: "RW", source: of("conf/settings") },
      ],
    );
    expect(states.get("reader")).toMatchObject({ state: "TASK_FINISHED" });
  });

  test("tasks share the pod's memory limit", async () => {
    // Holds 100 MB until the reader consumes it.
    const hold = (reader: string) =>
      `mkfifo f; ${reader} < f > /dev/null & exec dd if=/dev/zero of=f bs=100M count=1`;
    const alone = await runPod({ large: hold("cat"), small: "true" }, ["large", "small"]);
    expect(alone.get("large")).toMatchObject({ state: "TASK_FINISHED" });
    const both = await runPod({ one: hold("sleep 1000"), other: hold("sleep 1000") }, ["one", "other"]);
    const reasons = [...both.values()].map((status) => status?.reason);
    expect(reasons).toContain("REASON_CONTAINER_LIMITATION_MEMORY");
  });
});
