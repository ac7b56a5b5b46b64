// Runs a measurement in its own network and PID namespaces. It has only loopback, and its processes end with it.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { ensureKubernetes, ensurePrograms } from "../../../test/support/programs.ts";
import type { Cleanup } from "../../raft-vs-etcd/cleanup.ts";
import type { Rollout } from "../workload.ts";

const NAMESPACES = ["--map-root-user", "--net", "--pid", "--mount-proc", "--fork", "--kill-child"];

export function measureKubernetes(pods: number, cleanup: Cleanup): Promise<Rollout> {
  return runWithKubernetes(join(import.meta.dirname, "main.ts"), pods, cleanup);
}

/** @param file a program that takes the size, and prints its result as JSON */
export async function runWithKubernetes<Result>(
  file: string,
  size: number,
  cleanup: Cleanup,
): Promise<Result> {
  await ensurePrograms(["etcd", "etcdctl", "ip"]);
  const path = [...(await ensureKubernetes()).map(dirname), process.env.PATH, "/usr/sbin"].join(":");
  const directory = await mkdtemp(join(tmpdir(), "tepui-bench-services-"));
  const program = [process.execPath, file, String(size)];
  const child = spawn(
    "unshare",
    [...NAMESPACES, "sh", "-c", 'ip link set lo up && exec "$@"', "sh", ...program],
    { stdio: ["ignore", "pipe", "inherit"], env: { ...process.env, PATH: path, TMPDIR: directory } },
  );
  const closed = once(child, "close");
  const remove = cleanup.add(async () => {
    child.kill("SIGKILL");
    await closed.catch(() => undefined);
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  });
  const [output, [code]] = await Promise.all([text(child.stdout), closed]);
  await remove();
  if (code !== 0) throw new Error(`the Kubernetes measurement exited with code ${code}`);
  return JSON.parse(output) as Result;
}
