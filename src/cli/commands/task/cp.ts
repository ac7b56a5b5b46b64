// `tepui cp`: copies files to a running task, and from a running or finished one. The files travel as a tar archive,
// which preserves names, permissions and links.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { PassThrough } from "node:stream";
import { Command } from "commander";
import { MultiError } from "../../../host/format/multi-error.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { AccessDeniedError } from "../../client/http.ts";
import { assertNotPod } from "../../client/pod-tasks.ts";
import type { ClusterTask } from "../../client/tasks.ts";
import { plainSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { wholeNumber, withSettings } from "../../flags/settings.ts";
import { type CopyFlags, findTasksToCopy } from "./cp-tasks.ts";
import { openTaskFiles, type TaskFiles } from "./task-files.ts";

export function cpCommand(): Command {
  const command = new Command("cp")
    .description("Copy files and directories to a running task, or from a running or finished one.")
    .argument(
      "<from>",
      "local path, TASK:PATH or RUN:PATH (relative to the task's working directory), or - for a tar archive on standard input or output",
    )
    .argument(
      "<to>",
      "destination in the same form; if it is an existing directory, the source is copied into it",
    );
  return withNamespace(
    withSettings(command, [
      {
        flags: "--task <index>",
        description: "the task of a run to copy to or from",
        defaultText: "all, each into a directory named after its index",
        parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
      },
      ...plainSettings,
    ]),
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

async function copy(from: string, to: string, flags: CopyFlags): Promise<void> {
  const parsed = [from, to].map(parseTaskPath);
  // `/shop/db:logs` is a local path, unless the other path is local too.
  const [source = null, target = null] = parsed.some(Boolean)
    ? parsed
    : [from, to].map((text) => parseTaskPath(text.replace(/^\//, "")));
  const taskPath = source ?? target;
  if (taskPath === null || (source !== null && target !== null)) {
    throw new Error("exactly one of the two paths must be in a task, such as web:logs");
  }
  const task = await findTasksToCopy(taskPath.task, flags);
  if (task instanceof Map) {
    if (source === null || to === "-")
      throw new Error(`run ${taskPath.task} has several tasks; choose one with --task`);
    return await copyOutOfEach(task, source.path, to);
  }
  assertNotPod(task, "cp");
  const files = await openTaskFiles(task);
  if (source !== null && to === "-") await files.download(source.path, process.stdout);
  else if (source !== null) await copyOut(files, source.path, to);
  else if (from === "-") await files.upload(taskPath.path, process.stdin);
  else await copyIn(files, from, taskPath.path);
}

/** A task that has failed may lack the path, which must not hold back the results of the others. */
async function copyOutOfEach(
  tasks: ReadonlyMap<number, ClusterTask>,
  path: string,
  to: string,
): Promise<void> {
  const failures = new Set<string>();
  for (const [index, task] of tasks) {
    const directory = join(to, `${index}`);
    await mkdir(directory, { recursive: true });
    await openTaskFiles(task)
      .then((files) => copyOut(files, path, directory))
      .catch((error: unknown) => {
        // All tasks of a run have the same user and role.
        if (error instanceof AccessDeniedError) throw error;
        failures.add(errorMessage(error));
      });
  }
  if (failures.size > 0) throw new MultiError([...failures]);
}

async function copyOut(files: TaskFiles, path: string, to: string): Promise<void> {
  // A directory's contents have no name that could be changed.
  if (/(^|\/)\.\/*$/.test(path)) await mkdir(to, { recursive: true });
  const isDir = await stat(to).then(
    (stats) => stats.isDirectory(),
    () => false,
  );
  const name = basename(resolve("/", path));
  const dir = isDir ? to : dirname(resolve(to));
  const rename = isDir || name === "" ? [] : [renameOption(name, basename(to))];
  const unpacking = spawn("tar", ["-x", "-C", dir, ...rename], { stdio: ["pipe", "inherit", "inherit"] });
  await withTar(unpacking, () => files.download(path, unpacking.stdin));
}

/** If the destination is a directory, copies into it. Otherwise the copy takes the destination's name. */
async function copyIn(files: TaskFiles, from: string, path: string): Promise<void> {
  await stat(from);
  const absolute = resolve(from);
  const isDir = await files.isDirectory(path);
  const rename = isDir ? [] : [renameOption(basename(absolute), basename(path))];
  const packing = spawn("tar", ["-c", "-C", dirname(absolute), ...rename, "--", basename(absolute)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  // Node discards a child's unread output when the child exits, unless the output is piped.
  await withTar(packing, () =>
    files.upload(isDir ? path : dirname(path), packing.stdout.pipe(new PassThrough())),
  );
}

async function withTar(tar: ReturnType<typeof spawn>, work: () => Promise<void>): Promise<void> {
  const exited = once(tar, "exit");
  exited.catch(() => undefined);
  await work().catch((error: unknown) => {
    tar.kill();
    throw error;
  });
  tar.stdin?.end();
  const [code] = (await exited) as [number | null];
  if (code !== 0) throw new Error(`the local tar exited with code ${code}`);
}

/** The flag S leaves the targets of symlinks unchanged. */
function renameOption(from: string, to: string): string {
  return `--transform=s,^${escapePattern(from)},${escapeReplacement(to)},S`;
}

/** Escapes text for the sed expression of `tar --transform`. */
function escapePattern(text: string): string {
  return text.replaceAll(/[\\.*[\]^$,]/g, "\\$&");
}

function escapeReplacement(text: string): string {
  return text.replaceAll(/[\\&,]/g, "\\$&");
}
