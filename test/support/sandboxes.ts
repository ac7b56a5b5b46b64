// Finds files in the task sandboxes of a test cluster.
import { glob, readFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually, type TestCluster } from "./cluster.ts";

/** Waits for a command task's sandbox to exist on any agent, and returns its path. */
export function sandboxOf(cluster: Pick<TestCluster, "dataDirectory">, taskId: string): Promise<string> {
  const pattern = `a*/slaves/*/frameworks/*/executors/${taskId}/runs/latest`;
  return eventually(`the sandbox of ${taskId}`, () => firstMatch(cluster.dataDirectory, pattern));
}

/** Waits for a file to exist in a task's sandbox, and returns its path. */
export async function sandboxFile(
  cluster: Pick<TestCluster, "dataDirectory">,
  taskId: string,
  name: string,
): Promise<string> {
  const sandbox = await sandboxOf(cluster, taskId);
  return eventually(`${name} in the sandbox of ${taskId}`, () => firstMatch(sandbox, name));
}

async function firstMatch(directory: string, pattern: string): Promise<string | undefined> {
  for await (const path of glob(pattern, { cwd: directory })) return join(directory, path);
  return undefined;
}

/** Contents of a file in the sandboxes of every run of a task, on all agents. */
export async function readInAllRuns(
  cluster: Pick<TestCluster, "dataDirectory">,
  taskId: string,
  name: string,
): Promise<readonly string[]> {
  const pattern = `a*/slaves/*/frameworks/*/executors/${taskId}/runs/*/${name}`;
  const contents: string[] = [];
  for await (const path of glob(pattern, { cwd: cluster.dataDirectory })) {
    // `latest` is a symlink to one of the other runs.
    if (path.includes("/runs/latest/")) continue;
    contents.push(await readFile(join(cluster.dataDirectory, path), "utf8"));
  }
  return contents;
}
