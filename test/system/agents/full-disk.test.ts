// A task fills its agent's disk. Every task must still report its own exit code, and the agent must keep running.
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { chooseRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { startTestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { sandboxFile, sandboxOf } from "../../support/sandboxes.ts";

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
