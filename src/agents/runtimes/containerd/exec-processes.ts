// Runs additional processes in a container through containerd's Exec: interactive sessions and checks. They stop with
// the container, and also with the agent, which holds their streams.

import { constants, mkdir, open, readdir, readFile, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { PassThrough, type Readable } from "node:stream";
import { capabilitiesOf, withAllCapabilities } from "../../../contract/container-options/capabilities.ts";
import { errorMessage, isDiskFull, mentionsFullDisk } from "../../../kernel/errors.ts";
import type { ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import { assertUser } from "../../policy/host-checks.ts";
import {
  type ContainerExit,
  type ContainerSpec,
  type ContainerStarted,
  type ContainerStreams,
  RuntimeFailure,
} from "../../runtime.ts";
import { EXEC_FLUSH_BYTES_MAX } from "../limits.ts";
import { createPipes, type NamedPipes, readPipe, removePipes, writePipe } from "../pipes.ts";
import { RetainedStreams } from "../retained-streams.ts";
import { waitStatusOfCode } from "../wait-status.ts";
import { ignoreTaskGone } from "./client/connection.ts";
import {
  closeInput,
  deleteProcess,
  execProcess,
  getContainer,
  killProcess,
  snapshotMounts,
  startProcess,
} from "./client/methods.ts";
import { resizeTerminalOf } from "./containers.ts";
import { toExecFailure } from "./exec-failure.ts";
import type { Session } from "./session.ts";
import { resolveUser } from "./spec/image-accounts.ts";
import { mergeEnvironment, terminalOf } from "./spec/oci-spec.ts";

const PROCESS_TYPE = "types.containerd.io/opencontainers/runtime-spec/1/Process";
const SIGNAL_NUMBERS = { SIGTERM: 15, SIGKILL: 9 } as const;
/** With empty paths, containerd opens /dev/null read-only, and a check that prints anything fails with EBADF. */
const NO_PIPES: NamedPipes = { stdin: "", stdout: "/dev/null", stderr: "/dev/null" };

interface ExecState {
  readonly containerId: ContainerId;
  readonly hasPipes: boolean;
  isStarted: boolean;
  /** Whether the process has been deleted from containerd. */
  isDeleted: boolean;
  exitStatus?: number;
  readonly exited: AbortController;
}

interface ProcessTemplate {
  readonly init: Promise<InitProcess>;
  /** By user name. */
  readonly users: Map<string, Promise<OciUser>>;
}

export interface ExecProcessesOptions {
  readonly session: Session;
  /** Absolute path of the directory for FIFOs. */
  readonly dir: string;
  /** Takes the FIFOs while the disk of `dir` is full, so that a user can enter a container to free space. */
  readonly spareDir: string;
  /** Absolute path of the directory that records running processes, so that they can be killed after an agent crash. */
  readonly recordsDir: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onExit: (exit: ContainerExit) => void;
}

export class ExecProcesses {
  readonly #options: ExecProcessesOptions;
  readonly #running = new Map<string, ExecState>();
  readonly #streams: RetainedStreams;
  /** Caches each container's process template, because checks exec repeatedly. */
  readonly #templates = new Map<ContainerId, ProcessTemplate>();

  constructor(options: ExecProcessesOptions) {
    this.#options = options;
    this.#streams = new RetainedStreams(options.clock);
  }

  /** Kills the processes left over from before an agent restart. */
  async start(): Promise<void> {
    const { recordsDir, logger } = this.#options;
    await mkdir(recordsDir, { recursive: true, mode: 0o700 });
    for (const id of await readdir(recordsDir))
      readFile(join(recordsDir, id), "utf8")
        .then((containerId) => this.removeLeftover(id as ContainerId, containerId as ContainerId))
        .catch((error: unknown) => logger.warn("runtime.process-not-killed", { id, error }));
  }

  /**
   * Removes a process of an earlier agent. If the shim is still starting it, the shim waits 30 s for readers of the
   * FIFOs and then loses track of the process. In that time, it responds to no request for the container.
   */
  async removeLeftover(id: ContainerId, containerId: ContainerId): Promise<void> {
    const fifos = this.#pipeDirsOf(id).flatMap((dir) => [join(dir, "stdout"), join(dir, "stderr")]);
    const flags = constants.O_RDONLY | constants.O_NONBLOCK;
    const readers = await Promise.all(fifos.map((path) => open(path, flags).catch(() => undefined)));
    if (containerId !== "") await this.#killAndDelete(id, containerId);
    for (const reader of readers) await reader?.close();
    await this.remove(id);
  }

  has(id: ContainerId): boolean {
    return this.#running.has(id);
  }

  streams(id: ContainerId): ContainerStreams | undefined {
    return this.#streams.get(id);
  }

  async launch(spec: ContainerSpec, containerId: ContainerId): Promise<ContainerStarted> {
    const { connection } = this.#options.session;
    const { id, io } = spec;
    const terminal = io?.terminal ?? null;
    const process = await this.#processOf(spec, containerId);
    const pipes = io === undefined ? NO_PIPES : await this.#createPipes(id, terminal !== null);
    const exited = new AbortController();
    if (io !== undefined) this.#streams.add(id, this.#openStreams(pipes, containerId, id, exited.signal));
    const running: ExecState = {
      containerId,
      hasPipes: io !== undefined,
      isStarted: false,
      isDeleted: false,
      exited,
    };
    this.#running.set(id, running);
    try {
      await this.#record(id, containerId);
      const processRef = { containerId, execId: id };
      const value = { typeUrl: PROCESS_TYPE, value: Buffer.from(JSON.stringify(process)) };
      await connection.call(execProcess, {
        ...processRef,
        ...pipes,
        terminal: terminal !== null,
        spec: value,
      });
      const { pid } = await connection.call(startProcess, processRef);
      running.isStarted = true;
      // Deferred, so that the caller sees the start before the exit.
      const { exitStatus } = running;
      if (exitStatus !== undefined) this.#options.clock.after(0, () => this.onExit(id, exitStatus));
      return { id, pid };
    } catch (error) {
      await this.remove(id);
      throw toExecFailure(error) ?? error;
    }
  }

  /** Handles an exit event from containerd. Ignores unknown processes. */
  onExit(id: string, exitStatus: number): void {
    const running = this.#running.get(id);
    if (running === undefined) return;
    running.exitStatus = exitStatus;
    if (!running.isStarted) return;
    const waitStatus = waitStatusOfCode(exitStatus);
    running.exited.abort();
    // The deletion completes when all output has been written.
    this.#delete(running.containerId, id)
      .then(() => {
        running.isDeleted = true;
      })
      .catch((error: unknown) => this.#options.logger.warn("runtime.process-not-deleted", { id, error }))
      .finally(() => this.#options.onExit({ id: id as ContainerId, waitStatus, outOfMemory: false }));
  }

  async signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const running = this.#running.get(id);
    if (running !== undefined) await this.#kill(running.containerId, id, signal);
  }

  async remove(id: ContainerId): Promise<void> {
    const running = this.#running.get(id);
    this.#running.delete(id);
    this.#streams.get(id)?.stdin.destroy();
    this.#streams.release(id);
    if (running?.isDeleted === false) await this.#killAndDelete(id, running.containerId);
    if (running?.hasPipes !== false) for (const dir of this.#pipeDirsOf(id)) await removePipes(dir);
    await unlink(join(this.#options.recordsDir, id)).catch(() => undefined);
  }

  /** Drops the cached template of a removed container. */
  forget(containerId: ContainerId): void {
    this.#templates.delete(containerId);
  }

  #pipeDirsOf(id: ContainerId): readonly string[] {
    return [join(this.#options.dir, id), join(this.#options.spareDir, id)];
  }

  async #killAndDelete(id: ContainerId, containerId: ContainerId): Promise<void> {
    // The process may never have started or may already have exited.
    await this.#kill(containerId, id, "SIGKILL").catch(() => undefined);
    await this.#delete(containerId, id).catch(() => undefined);
  }

  async #kill(containerId: ContainerId, execId: string, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const { connection } = this.#options.session;
    const request = { containerId, execId, signal: SIGNAL_NUMBERS[signal] };
    await ignoreTaskGone(connection.call(killProcess, request));
  }

  async #delete(containerId: ContainerId, execId: string): Promise<void> {
    await ignoreTaskGone(this.#options.session.connection.call(deleteProcess, { containerId, execId }));
  }

  async #createPipes(id: ContainerId, hasTerminal: boolean): Promise<NamedPipes> {
    try {
      return await createPipes(join(this.#options.dir, id), hasTerminal);
    } catch (error) {
      if (!mentionsFullDisk(errorMessage(error))) throw error;
      return await createPipes(join(this.#options.spareDir, id), hasTerminal);
    }
  }

  /** The record only serves a restarted agent, so a full disk must not fail a health check. */
  async #record(id: ContainerId, containerId: ContainerId): Promise<void> {
    await writeFile(join(this.#options.recordsDir, id), containerId).catch((error: unknown) => {
      if (!isDiskFull(error)) throw error;
    });
  }

  #openStreams(
    pipes: NamedPipes,
    containerId: ContainerId,
    execId: string,
    exited: AbortSignal,
  ): ContainerStreams {
    const { connection } = this.#options.session;
    const stdin = writePipe(pipes.stdin);
    stdin.once("finish", () => {
      const closing = connection.call(closeInput, { containerId, execId, stdin: true });
      closing.catch(() => undefined);
    });
    stdin.on("error", () => undefined);
    return {
      stdin,
      stdout: flushedOnExit(readPipe(pipes.stdout), exited),
      stderr: pipes.stderr === "" ? null : flushedOnExit(readPipe(pipes.stderr), exited),
      resize: (size) => resizeTerminalOf(this.#options.session, containerId, size, execId),
    };
  }

  #templateOf(containerId: ContainerId): ProcessTemplate {
    const known = this.#templates.get(containerId);
    if (known !== undefined) return known;
    const template = { init: this.#findInitProcess(containerId), users: new Map() };
    this.#templates.set(containerId, template);
    template.init.catch(() => this.#templates.delete(containerId));
    return template;
  }

  async #findInitProcess(id: ContainerId): Promise<InitProcess> {
    const { container } = await this.#options.session.connection.call(getContainer, { id });
    const init = readProcess(container?.spec.value);
    if (init === undefined) throw new RuntimeFailure("launch-failed", `container ${id} does not exist`);
    return init;
  }

  async #userOf(user: string, containerId: ContainerId): Promise<OciUser> {
    const { connection, snapshotter } = this.#options.session;
    // The snapshot of a writable layer is not named after the container.
    const { container } = await connection.call(getContainer, { id: containerId });
    const key = container?.snapshotKey ?? containerId;
    const { mounts } = await connection.call(snapshotMounts, { snapshotter, key });
    const { uid, gid, groups } = await resolveUser(user, "of the container", mounts);
    return { uid, gid, additionalGids: groups };
  }

  /** The OCI process spec: a copy of the init process's, with the requested overrides. */
  async #processOf(spec: ContainerSpec, containerId: ContainerId): Promise<object> {
    const { init: pendingInit, users } = this.#templateOf(containerId);
    const init = await pendingInit;
    const isBound = spec.policy?.boundUser !== undefined;
    const user = isBound ? undefined : spec.user;
    if (user !== undefined && !users.has(user)) {
      const found = this.#userOf(user, containerId);
      users.set(user, found);
      found.catch(() => users.delete(user));
    }
    const account = user === undefined ? undefined : await users.get(user);
    // The container may have changed its /etc/passwd since it started.
    if (account !== undefined && init.user?.uid !== 0) assertUser(spec.policy, account, true);
    // The container's own user keeps the groups that were added to it.
    const isOwnUser = account?.uid === init.user?.uid && account?.gid === init.user?.gid;
    return {
      ...init,
      args: spec.argv,
      env: mergeEnvironment(init.env, spec.environment, spec.agentVariables),
      ...(account === undefined || isOwnUser ? {} : { user: account }),
      ...(spec.workingFolder === undefined ? {} : { cwd: spec.workingFolder }),
      // The runtime enters the directory as root, and the user may have replaced it with a symlink.
      ...(isBound && { cwd: "/proc/1/cwd" }),
      ...(spec.hasAllCapabilities === true ? { capabilities: await allCapabilities() } : {}),
      ...terminalOf(spec.io?.terminal ?? null),
    };
  }
}

async function allCapabilities(): Promise<object> {
  const all = capabilitiesOf(
    withAllCapabilities({ privileged: true }, await readFile("/proc/self/status", "utf8")),
  );
  return { bounding: all, effective: all, permitted: all };
}

/** containerd discards output that is not read within two seconds of the exit, so the rest is buffered for a slow client. */
function flushedOnExit(pipe: Readable, exited: AbortSignal): Readable {
  const output = new PassThrough();
  pipe.on("data", (bytes) => {
    const hasRoom = output.write(bytes) || (exited.aborted && output.writableLength < EXEC_FLUSH_BYTES_MAX);
    if (!hasRoom) pipe.pause();
  });
  pipe.on("error", () => undefined).once("close", () => output.end());
  output.on("drain", () => pipe.resume()).once("close", () => pipe.destroy());
  exited.addEventListener("abort", () => pipe.resume());
  return output;
}

interface OciUser {
  readonly uid: number;
  readonly gid: number;
  readonly additionalGids: readonly number[];
}

interface InitProcess {
  readonly user?: OciUser;
  readonly env: readonly string[];
}

function readProcess(value: Uint8Array | undefined): InitProcess | undefined {
  if (value === undefined) return undefined;
  const spec = JSON.parse(Buffer.from(value).toString("utf8")) as {
    readonly process?: { readonly env?: readonly string[] };
  };
  return spec.process === undefined ? undefined : { ...spec.process, env: spec.process.env ?? [] };
}
