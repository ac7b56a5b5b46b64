// `tepui cp`: files out of a running task and into it, by tar(1) on both sides: names, rights and links come along.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { stat } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { PassThrough } from "node:stream";
import { Command } from "commander";
import { clusterTarget } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { type ClusterTask, clusterTasks, taskCalled } from "./cluster-tasks.ts";
import { startSession } from "./session.ts";
import { withSettings } from "./settings.ts";

export function cpCommand(): Command {
  const command = new Command("cp")
    .description("copy files and folders out of a running task, or into it")
    .argument(
      "<from>",
      "a path here, or TASK:PATH; in the task it begins in its folder unless it is absolute; - for a tar archive that is piped",
    )
    .argument("<to>", "the same; a folder that is there takes what is copied under its name");
  return withSettings(
    command,
    operatorSettings.filter(({ flags }) => flags !== "--json"),
  ).action(copy);
}

interface InTask {
  readonly task: string;
  readonly path: string;
}

/** A path here may have a colon too, if it begins with a dot or a slash. */
function inTask(text: string): InTask | null {
  const colon = text.indexOf(":");
  if (colon <= 0 || /^[./]/.test(text)) return null;
  return { task: text.slice(0, colon), path: text.slice(colon + 1) || "." };
}

async function copy(from: string, to: string, flags: OperatorFlags): Promise<void> {
  const [source, target] = [inTask(from), inTask(to)];
  const place = source ?? target;
  if (place === null || (source !== null && target !== null)) {
    throw new Error("one of the two has to be in a task, as in web:logs, and the other here");
  }
  const task = taskCalled(place.task, await clusterTasks(clusterTarget(flags)));
  if (task.isOver || task.agent.address === null)
    throw new Error(`${task.id} does not run: it is ${task.state}`);
  if (source !== null && to === "-") await inContainer(task, PACK, [source.path], null, process.stdout);
  else if (source !== null) await copyOut(task, source.path, to);
  else if (from === "-") await inContainer(task, 'exec tar -x -C "$1"', [place.path], process.stdin, null);
  else await copyIn(task, from, place.path);
}

const PACK = 'cd "$(dirname -- "$1")" && exec tar -c -- "$(basename -- "$1")"';

async function copyOut(task: ClusterTask, path: string, to: string): Promise<void> {
  const isFolder = await stat(to).then(
    (found) => found.isDirectory(),
    () => false,
  );
  const name = basename(resolve("/", path));
  const folder = isFolder ? to : dirname(resolve(to));
  const rename =
    isFolder || name === "" ? [] : [`--transform=s,^${pattern(name)},${replacement(basename(to))},`];
  const unpacking = spawn("tar", ["-x", "-C", folder, ...rename], { stdio: ["pipe", "inherit", "inherit"] });
  await withTar(unpacking, () => inContainer(task, PACK, [path], null, unpacking.stdin));
}

async function copyIn(task: ClusterTask, from: string, path: string): Promise<void> {
  await stat(from);
  const whole = resolve(from);
  const packing = spawn("tar", ["-c", "-C", dirname(whole), "--", basename(whole)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  // Into a folder under its own name; else it gets the name that is given.
  const script = [
    'if [ -d "$1" ]; then exec tar -x -C "$1"; fi',
    'folder=$(dirname -- "$1"); draft=$(mktemp -d "$folder/.cp-XXXXXX") || exit 1',
    'tar -x -C "$draft" && mv -- "$draft/$2" "$1"; code=$?; rm -rf -- "$draft"; exit $code',
  ].join("\n");
  // What nobody has read when a process ends is thrown away, unless it is piped.
  await withTar(packing, () =>
    inContainer(task, script, [path, basename(whole)], packing.stdout.pipe(new PassThrough()), null),
  );
}

async function withTar(tar: ReturnType<typeof spawn>, work: () => Promise<void>): Promise<void> {
  const ended = once(tar, "exit");
  ended.catch(() => undefined);
  await work();
  tar.stdin?.end();
  const [code] = (await ended) as [number | null];
  if (code !== 0) throw new Error(`tar ended with ${code} here`);
}

async function inContainer(
  { agent, containers, id }: ClusterTask,
  script: string,
  words: readonly string[],
  stdin: NodeJS.ReadableStream | null,
  stdout: NodeJS.WritableStream | null,
): Promise<void> {
  const session = await startSession({
    agent: agent.address ?? "",
    container: containers,
    command: { shell: false, value: "sh", arguments: ["sh", "-c", script, "sh", ...words] },
    terminal: null,
    stdin: stdin as PassThrough | null,
    stdout: (stdout ?? new PassThrough().resume()) as PassThrough,
    stderr: process.stderr,
  });
  const status = await session.ended;
  if (status !== 0)
    throw new Error(`${id} could not do it: its container needs sh and tar, and the path has to be there`);
}

/** For sed's expressions, which tar takes. */
function pattern(text: string): string {
  return text.replaceAll(/[\\.*[\]^$,]/g, "\\$&");
}

function replacement(text: string): string {
  return text.replaceAll(/[\\&,]/g, "\\$&");
}
