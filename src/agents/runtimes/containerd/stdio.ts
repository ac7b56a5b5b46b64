// Sets up a container's stdio. Output goes through the output script to the sandbox files. A terminal also has an input
// FIFO, which a wrapper script holds open because containerd would hang up the terminal on EOF. Without a
// terminal, containerd connects an input FIFO only if the output goes to FIFOs too, so the agent starts the script.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, openSync } from "node:fs";
import { mkdir, open, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import { APPEND_FLAGS } from "../../fetcher/sandbox-files.ts";
import { type ContainerSpec, RuntimeFailure } from "../../runtime.ts";
import { sharedPathOf, withSandbox } from "../../sandboxes/untrusted-path.ts";
import { createFifos } from "../pipes.ts";
import { quote } from "../process/shim-script.ts";
import { createTerminalFiles, type TerminalFiles, terminalFiles } from "../terminals.ts";
import { logUri } from "./output-script.ts";
import type { Session } from "./session.ts";
import { pinsDirOf } from "./volumes/pins.ts";

export interface ContainerStdio {
  readonly stdin: string;
  readonly stdout: string;
  readonly stderr: string;
  readonly terminal: boolean;
}

/** The directory for a container's terminal files. */
export function terminalDir({ directory }: Pick<Session, "directory">, id: ContainerId): string {
  return join(directory, "terminals", id);
}

/** @param create creates the task, which opens the streams */
export async function withStdio<Task>(
  session: Session,
  spec: ContainerSpec,
  create: (stdio: ContainerStdio) => Promise<Task>,
): Promise<Task> {
  const dir = pinsDirOf(session, spec.id);
  await mkdir(dir, { recursive: true, mode: 0o700 });
  return await withOutputLink(spec, dir, "stdout", () =>
    withOutputLink(spec, dir, "stderr", () => withStreams(session, spec, dir, create)),
  );
}

/** The output script runs as root and follows symlinks, so it gets a link to the open file, which no task can change. */
async function withOutputLink<T>(
  { sandbox }: ContainerSpec,
  dir: string,
  name: string,
  use: () => Promise<T>,
): Promise<T> {
  await using file = await withSandbox(sandbox, (path) => open(join(path, name), APPEND_FLAGS, 0o644));
  if (!(await file.stat()).isFile()) throw new Error(`the sandbox's ${name} is not a regular file`);
  await symlink(sharedPathOf(file), join(dir, name));
  // The link must be gone before another file gets the descriptor's number.
  return await use().finally(() => rm(join(dir, name), { force: true }));
}

async function withStreams<Task>(
  session: Session,
  spec: ContainerSpec,
  outputDir: string,
  create: (stdio: ContainerStdio) => Promise<Task>,
): Promise<Task> {
  if (spec.hasInput !== true) return await create(await prepareStdio(session, spec, outputDir));
  const dir = terminalDir(session, spec.id);
  const { inputFifo: stdin, flushed } = terminalFiles(dir);
  const [stdout, stderr] = [join(dir, "stdout"), join(dir, "stderr")];
  await createFifos(dir, [stdin, stdout, stderr]);
  // The script must not read EOF before containerd has opened the FIFOs, and must read it if the launch fails.
  const writers = [stdout, stderr].map((path) => openSync(path, constants.O_RDWR));
  try {
    await startOutputScript([session.outputScript, outputDir, flushed], [stdout, stderr]);
    return await create({ stdin, stdout, stderr, terminal: false });
  } finally {
    for (const fd of writers) closeSync(fd);
  }
}

const COPY_AND_MARK = `trap '' HUP PIPE TERM; /bin/sh "$1" "$2"; : >"$3"`;

/** Resolves when the script has opened the sandbox's files. It outlives the agent. */
async function startOutputScript(args: readonly string[], fifos: readonly string[]): Promise<void> {
  const readers = fifos.map((path) => openSync(path, constants.O_RDONLY));
  try {
    const script = spawn("/bin/sh", ["-c", COPY_AND_MARK, "tepui-output", ...args], {
      cwd: "/",
      detached: true,
      env: { PATH: process.env.PATH },
      stdio: ["ignore", "ignore", "ignore", ...readers, "pipe"],
    });
    script.unref();
    const ready = script.stdio.at(-1);
    const [first] = await Promise.race([once(script, "exit"), ...(ready ? [once(ready, "data")] : [])]);
    ready?.destroy();
    if (!Buffer.isBuffer(first))
      throw new RuntimeFailure("launch-failed", "cannot open the sandbox's output files");
  } finally {
    for (const fd of readers) closeSync(fd);
  }
}

async function prepareStdio(
  session: Session,
  spec: ContainerSpec,
  outputDir: string,
): Promise<ContainerStdio> {
  if (spec.terminal === undefined) {
    const output = logUri(session.outputScript, outputDir);
    return { stdin: "", stdout: output, stderr: output, terminal: false };
  }
  const dir = terminalDir(session, spec.id);
  const files = await createTerminalFiles(dir);
  const script = join(dir, "output.sh");
  await writeFile(script, terminalScript(session.outputScript, files), { mode: 0o600 });
  return {
    stdin: files.inputFifo,
    stdout: logUri(script, outputDir),
    stderr: "",
    terminal: true,
  };
}

/** A terminal has a single output stream. The stderr descriptor is redirected, because it would never reach EOF. */
function terminalScript(outputScript: string, { inputFifo, flushed }: TerminalFiles): string {
  return [
    "trap '' HUP PIPE TERM",
    `exec 8<>${quote(inputFifo)}`,
    `/bin/sh ${quote(outputScript)} "$1" 4</dev/null`,
    `: 2>/dev/null >${quote(flushed)}`,
    "",
  ].join("\n");
}
