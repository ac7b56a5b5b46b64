// `tepui cp`: copies files to and from a running task. Runs tar(1) on both sides, which preserves names, permissions
// and links.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { stat } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { PassThrough } from "node:stream";
import { Command } from "commander";
import { clusterTarget } from "../../client/masters.ts";
import { assertNotPod } from "../../client/pod-tasks.ts";
import { type ClusterTask, fetchTasks, findTask } from "../../client/tasks.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { startSession } from "./container-session.ts";

export function cpCommand(): Command {
  const command = new Command("cp")
    .description("Copy files and directories to or from a running task.")
    .argument(
      "<from>",
      "local path, TASK:PATH (relative to the task's working directory), or - for a tar archive on standard input or output",
    )
    .argument(
      "<to>",
      "destination in the same form; if it is an existing directory, the source is copied into it",
    );
  return withNamespace(
    withSettings(
      command,
      operatorSettings.filter(({ flags }) => flags !== "--json"),
    ),
  ).action(copy);
}

interface TaskPath {
  readonly task: string;
  readonly path: string;
}

/** Parses `TASK:PATH`. A path that starts with a dot or a slash is local, even if it contains a colon. */
function parseTaskPath(text: string): TaskPath | null {
  const colon = text.indexOf(":");
  if (colon <= 0 || /^[./]/.test(text)) return null;
  return { task: text.slice(0, colon), path: text.slice(colon + 1) || "." };
}

async function copy(from: string, to: string, flags: OperatorFlags): Promise<void> {
  const [source, target] = [parseTaskPath(from), parseTaskPath(to)];
  const taskPath = source ?? target;
  if (taskPath === null || (source !== null && target !== null)) {
    throw new Error("exactly one of the two paths must be in a task, such as web:logs");
  }
  const task = findTask(taskPath.task, await fetchTasks(clusterTarget(flags)));
  assertNotPod(task, "cp");
  if (task.isOver || task.agent.address === null)
    throw new Error(`task ${task.id} is not running (${task.state})`);
  if (source !== null && to === "-") await runScript(task, PACK_SCRIPT, [source.path], null, process.stdout);
  else if (source !== null) await copyOut(task, source.path, to);
  else if (from === "-") await runScript(task, 'exec tar -x -C "$1"', [taskPath.path], process.stdin, null);
  else await copyIn(task, from, taskPath.path);
}

const PACK_SCRIPT = 'cd "$(dirname -- "$1")" && exec tar -c -- "$(basename -- "$1")"';

async function copyOut(task: ClusterTask, path: string, to: string): Promise<void> {
  const isDir = await stat(to).then(
    (stats) => stats.isDirectory(),
    () => false,
  );
  const name = basename(resolve("/", path));
  const dir = isDir ? to : dirname(resolve(to));
  const rename =
    isDir || name === "" ? [] : [`--transform=s,^${escapePattern(name)},${escapeReplacement(basename(to))},`];
  const unpacking = spawn("tar", ["-x", "-C", dir, ...rename], { stdio: ["pipe", "inherit", "inherit"] });
  await withTar(unpacking, () => runScript(task, PACK_SCRIPT, [path], null, unpacking.stdin));
}

async function copyIn(task: ClusterTask, from: string, path: string): Promise<void> {
  await stat(from);
  const absolute = resolve(from);
  const packing = spawn("tar", ["-c", "-C", dirname(absolute), "--", basename(absolute)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  // If the destination is a directory, copy into it. Otherwise the copy takes the destination's name.
  const script = [
    'if [ -d "$1" ]; then exec tar -x -C "$1"; fi',
    'dir=$(dirname -- "$1"); draft=$(mktemp -d "$dir/.cp-XXXXXX") || exit 1',
    'tar -x -C "$draft" && mv -- "$draft/$2" "$1"; code=$?; rm -rf -- "$draft"; exit $code',
  ].join("\n");
  // Node discards a child's unread output when the child exits, unless the output is piped.
  await withTar(packing, () =>
    runScript(task, script, [path, basename(absolute)], packing.stdout.pipe(new PassThrough()), null),
  );
}

async function withTar(tar: ReturnType<typeof spawn>, work: () => Promise<void>): Promise<void> {
  const exited = once(tar, "exit");
  exited.catch(() => undefined);
  await work();
  tar.stdin?.end();
  const [code] = (await exited) as [number | null];
  if (code !== 0) throw new Error(`the local tar exited with code ${code}`);
}

async function runScript(
  { agent, containers, id }: ClusterTask,
  script: string,
  args: readonly string[],
  stdin: NodeJS.ReadableStream | null,
  stdout: NodeJS.WritableStream | null,
): Promise<void> {
  const session = await startSession({
    agent: agent.address ?? "",
    container: containers,
    command: { shell: false, value: "sh", arguments: ["sh", "-c", script, "sh", ...args] },
    terminal: null,
    stdin: stdin as PassThrough | null,
    stdout: (stdout ?? new PassThrough().resume()) as PassThrough,
    stderr: process.stderr,
  });
  const status = await session.exited;
  if (status !== 0)
    throw new Error(
      `the copy failed in task ${id}; check that the path exists and that the container has sh and tar`,
    );
}

/** Escapes text for the sed expression of `tar --transform`. */
function escapePattern(text: string): string {
  return text.replaceAll(/[\\.*[\]^$,]/g, "\\$&");
}

function escapeReplacement(text: string): string {
  return text.replaceAll(/[\\&,]/g, "\\$&");
}
