// A task fills its agent's disk. Every task must still report its own exit code, and the agent must keep running.
// Guards: nothing.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, statfs, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { chooseRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { eventually, freePorts, startTestCluster, TEPUI_COMMAND } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { sandboxFile, sandboxOf } from "../../support/sandboxes.ts";
import { tepui } from "../../support/tepui.ts";

const run = promisify(execFile);

test.each(["process", "containerd"] as const)("survives a full disk with the %s runtime", async (kind) => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-full-"));
  const disk = join(directory, "cluster", "a1");
  await mkdir(disk, { recursive: true });
  await run("mount", ["-t", "tmpfs", "-o", "size=16m", "tmpfs", disk]);
  const runtime = await chooseRuntime(kind, directory);
  const agentFlags = runtime.agentFlags;
  const dataDirectory = join(directory, "cluster");
  const cluster = await startTestCluster({ masters: 1, agents: 1, agentFlags, dataDirectory });
  const exited: string[] = [];
  cluster.onUnexpectedExit(({ name }) => void exited.push(name));
  await cluster.ready();
  const scheduler = new ManualScheduler(cluster, { name: `full disk ${kind}` });
  await scheduler.start();
  const image = runtime.image === null ? {} : { image: runtime.image };
  const launch = (id: string, command: string) =>
    scheduler.launch({ id, cpus: 0.1, mem: 32, command, ...image });

  await launch("neighbour", "while [ ! -e go ]; do sleep 0.05; done; exit 3");
  const neighbour = await sandboxOf(cluster, "neighbour");
  await scheduler.until("neighbour", "TASK_RUNNING");
  await writeFile(join(neighbour, "go-soon"), "");
  await launch("greedy", "head -c 100000000 /dev/zero >all; exit 0");
  await scheduler.until("greedy", "TASK_FINISHED");
  await run("mv", [join(neighbour, "go-soon"), join(neighbour, "go")]);
  expect((await scheduler.until("neighbour", "TASK_FAILED")).message).toBe("Command exited with status 3");

  await rm(await sandboxFile(cluster, "greedy", "all"));
  await launch("later", "echo fine");
  await scheduler.until("later", "TASK_FINISHED");
  expect(exited).toEqual([]);

  await scheduler.stop();
  await cluster.stop({ keepTasks: false });
  await runtime.close();
  await run("umount", [disk]);
  await rm(directory, { recursive: true });
});

test("daemons start on a full disk that also holds containerd's data and their logs", async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-full-"));
  const dataDirectory = join(directory, "cluster");
  const disk = join(dataDirectory, "a1");
  await mkdir(disk, { recursive: true });
  await run("mount", ["-t", "tmpfs", "-o", "size=32m", "tmpfs", disk]);
  onTestFinished(async () => void (await run("sh", ["-c", `umount -lR ${disk}; rm -r ${directory}`])));
  const runtime = await chooseRuntime("containerd", disk);
  onTestFinished(() => runtime.close());
  const cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    agentFlags: runtime.agentFlags,
    dataDirectory,
  });
  onTestFinished(async () => void (await cluster.stop({ keepTasks: false })));
  await cluster.ready();
  const master = ["--master", cluster.apis.join()];
  const cli = async (...args: readonly string[]) => {
    const { code, stdout, stderr } = await tepui([...args, ...master]);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  await cli("image", "load", runtime.image ?? "");
  const [{ id: image }] = JSON.parse(await cli("image", "ls", "--json"));
  const scheduler = new ManualScheduler(cluster, { name: "restart on a full disk" });
  await scheduler.start();
  onTestFinished(() => scheduler.stop());
  await scheduler.launch({ id: "kept", cpus: 0.1, mem: 32, command: "sleep 600", image });
  await scheduler.until("kept", "TASK_RUNNING");

  const agent = assertDefined(cluster.agents[0], "an agent");
  await agent.stop("SIGTERM");
  const fill = () => run("sh", ["-c", `cat /dev/zero >>${disk}/filler || true`]);
  await fill();
  const script = `exec "$@" 2>>${disk}/services.log`;
  const port = String(await freePorts());
  const services = spawn("sh", ["-c", script, "sh", ...TEPUI_COMMAND, "services", "--port", port, ...master]);
  onTestFinished(() => void services.kill("SIGKILL"));
  agent.start();
  await eventually("the services to respond", () => cli("service", "ls"));
  services.kill("SIGTERM");
  expect(await once(services, "exit")).toEqual([0, null]);

  await cluster.ready();
  await scheduler.framework.kill("kept");
  await scheduler.until("kept", "TASK_KILLED");
  await fill();
  await cli("image", "rm", image);
  await eventually("the image's space", async () => (await statfs(disk)).bavail * 4096 > 1_000_000);
});
