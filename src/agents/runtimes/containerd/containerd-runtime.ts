// The runtime that runs containers through containerd's gRPC API. Containers keep running while the agent is down. An
// exit is persisted before the task is deleted, so that it can be reported again after a restart.

import { constants } from "node:os";
import { dirname, join, resolve } from "node:path";
import { status } from "@grpc/grpc-js";
import { isArchivePath } from "../../../contract/container-options/image-reference.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { asId, type ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Timer } from "../../../kernel/ports.ts";
import type { ContainerFiles } from "../../files/container-files.ts";
import type { ImagePeers, LocalImages } from "../../images/local-images.ts";
import { assertHostPaths } from "../../policy/host-checks.ts";
import {
  type ContainerControls,
  type ContainerExit,
  type ContainerImage,
  type ContainerLimits,
  type ContainerPresence,
  type ContainerSpec,
  type ContainerStarted,
  type ContainerStreams,
  type Runtime,
  RuntimeFailure,
  type TerminalInput,
  type WantedImage,
  type WithoutSlot,
} from "../../runtime.ts";
import { assertResponds } from "../../shares/probes.ts";
import { removeEmptyParents } from "../cgroups/cgroups.ts";
import { containerStatistics } from "../cgroups/statistics.ts";
import { diskUsage, inodeUsage } from "../disk-usage.ts";
import {
  RECONCILE_FIRST_MS,
  RECONCILE_MS_MAX,
  SETTLE_POLL_MS,
  SHIM_POLL_MS,
  SHIM_RECOVERY_GRACE_MS,
} from "../limits.ts";
import { belongsToContainer, pidExists, sendSignal } from "../proc.ts";
import { openTerminalInput, waitUntilFlushed } from "../terminals.ts";
import { assertValidSpec } from "../validate-spec.ts";
import { WAIT_STATUS_KILLED, waitStatusOfCode } from "../wait-status.ts";
import { fallbackParent } from "./cgroup-paths.ts";
import { asRuntimeFailure, isStatus } from "./client/connection.ts";
import { pauseTask, resumeTask, snapshotUsage, type TaskProcess } from "./client/methods.ts";
import {
  closeInputOf,
  countOomKills,
  deleteStoppedTask,
  ensureImage,
  failedToFork,
  findTask,
  listAgentContainers,
  listTasksById,
  peakMemoryOf,
  ranOutOfMemory,
  removeContainer,
  resizeTerminalOf,
  signalContainer,
  startContainer,
  stopContainer,
  temporaryRoot,
} from "./containers.ts";
import { DEFAULT_CDI_DIRS, DEFAULT_HOSTS_DIR } from "./default-paths.ts";
import { updateGpuNodes } from "./devices/gpus.ts";
import { ExecProcesses } from "./exec-processes.ts";
import { type ExitRecorder, startExitRecorder } from "./exit-recorder.ts";
import { readImageRecord } from "./image-record.ts";
import { ensureLaunchImage } from "./images/launch-image.ts";
import type { RegistrySettings } from "./images/registry/repository.ts";
import { LayerStore } from "./layers/layer-store.ts";
import { startWithoutImage } from "./probe.ts";
import type { LifecycleRecord } from "./records.ts";
import { openSession, type Session, type SessionOptions } from "./session.ts";
import { killShims, queryShim, runningShims } from "./shim.ts";
import type { Isolation } from "./spec/isolation.ts";
import { terminalDir } from "./stdio.ts";
import { listenToTasks } from "./task-events.ts";

export interface ContainerdRuntimeOptions extends Pick<SessionOptions, "address" | "cgroups" | "logger"> {
  /** The containerd namespace, which must contain the images. Defaults to "tepui". */
  readonly namespace?: string;
  /** Defaults to overlayfs if it works, otherwise native. */
  readonly snapshotter?: string;
  /** Defaults to the standard locations of containerd and Docker. */
  readonly registries?: RegistrySettings;
  /** The source of cluster images that this agent lacks. */
  readonly peers?: ImagePeers | undefined;
  /** The agent's device and seccomp settings. */
  readonly isolation?: Isolation;
  /** Absolute path of the state directory. Must survive restarts and must not be shared with another agent. */
  readonly directory: string;
  readonly clock: Clock;
}

/** Has no side effects until `start`. */
export function createContainerdRuntime(options: ContainerdRuntimeOptions): Runtime {
  return new ContainerdRuntime(options);
}

/**
 * Kills the shims of launches that were interrupted by an agent crash.
 * @returns the IDs of those containers
 */
async function abortInterruptedLaunches({ records }: Session, clock: Clock): Promise<ReadonlySet<string>> {
  const ids = await records.list();
  const stages = await Promise.all(ids.map(async (id) => (await records.read(id))?.stage));
  const interrupted = new Set<string>(ids.filter((_, index) => stages[index] === "preparing"));
  if (interrupted.size > 0) await killShims(interrupted, clock);
  return interrupted;
}

/** The state of a launched or recovered container, until it is removed. */
interface TrackedContainer {
  readonly pid: number;
  ended: boolean;
  outOfMemory: ContainerExit["outOfMemory"];
  /** The latest request to pause or resume it. Set if the container may be paused. */
  pauseChange?: Promise<void>;
}

/** Serialized, because containerd rejects a change to the state that a task already has. */
async function setPaused(
  session: Session,
  id: ContainerId,
  tracked: TrackedContainer,
  wanted: boolean,
): Promise<void> {
  const change = async () => {
    if ((await findTask(session, id))?.status !== (wanted ? "PAUSED" : "RUNNING"))
      await session.connection.call(wanted ? pauseTask : resumeTask, { containerId: id });
  };
  tracked.pauseChange = tracked.pauseChange?.then(change, change) ?? change();
  await tracked.pauseChange;
}

/** A frozen process acts on no signal, with cgroup v1 not even on SIGKILL. */
async function resumeIfPaused({ session, containers }: RuntimeState, id: ContainerId): Promise<void> {
  const tracked = containers.get(id);
  // An earlier agent process may have paused an orphan.
  if (tracked === undefined)
    await session.connection.call(resumeTask, { containerId: id }).catch(() => undefined);
  else if (tracked.pauseChange !== undefined && !tracked.ended)
    await setPaused(session, id, tracked, false).catch(() => undefined);
}

interface RuntimeState {
  readonly session: Session;
  /** Containers whose launch was interrupted by an agent crash. */
  readonly interrupted: ReadonlySet<string>;
  readonly handler: (exit: ContainerExit) => void;
  readonly containers: Map<ContainerId, TrackedContainer>;
  readonly execs: ExecProcesses;
  readonly layers: LayerStore;
  /** Buffers the exits of containers whose launch has not resolved yet. */
  readonly launching: Map<ContainerId, { exitStatus?: number }>;
  stopEvents(): void;
  exitRecorder: ExitRecorder | undefined;
  reconciling: Timer | undefined;
  listing: Promise<ReadonlyMap<string, TaskProcess>> | undefined;
}

/** A launch that requests only its layer ends like a command that succeeds. */
const LAYER_PREPARED = { stage: "ended", pid: 0, waitStatus: 0, outOfMemory: false } as const;

async function startOnRoot(
  { session, layers }: RuntimeState,
  spec: ContainerSpec,
  withoutSlot: WithoutSlot,
  clock: Clock,
): Promise<number> {
  if (spec.layer !== undefined) return await layers.launch(spec, spec.layer, withoutSlot);
  const image = await ensureImage(session, spec, withoutSlot);
  return await startContainer(session, spec, await temporaryRoot(session, spec.id, image), {
    clock,
    withoutSlot,
  });
}

class ContainerdRuntime implements Runtime {
  readonly name = "containerd";
  readonly statistics = containerStatistics();
  readonly #options: ContainerdRuntimeOptions;
  #state: RuntimeState | undefined;
  #lastGpuUpdate: Promise<void> = Promise.resolve();

  constructor(options: ContainerdRuntimeOptions) {
    this.#options = { ...options, directory: resolve(options.directory) };
  }

  async start(handler: (exit: ContainerExit) => void): Promise<void> {
    const { address, directory, logger, clock, namespace = "tepui", snapshotter, cgroups } = this.#options;
    if (process.platform !== "linux") {
      throw new RuntimeFailure(
        "unavailable",
        `containerd requires Linux, but the platform is ${process.platform}`,
      );
    }
    const registries = this.#options.registries ?? { hostsDir: DEFAULT_HOSTS_DIR, dockerConfig: null };
    const isolation = this.#options.isolation ?? {};
    const opened = openSession({
      address,
      namespace,
      snapshotter,
      registries,
      peers: this.#options.peers,
      directory,
      isolation,
      cgroups,
      logger,
    });
    const session = await opened.catch((error: unknown) => {
      throw asRuntimeFailure(error, address);
    });
    const interrupted = await abortInterruptedLaunches(session, clock);
    const state: RuntimeState = {
      session,
      interrupted,
      handler,
      containers: new Map(),
      execs: new ExecProcesses({
        session,
        dir: join(directory, "pipes"),
        // Usually in /run, where `ctr` also keeps its FIFOs.
        spareDir: join(dirname(address), "tepui-pipes"),
        recordsDir: join(directory, "inside"),
        clock,
        logger,
        onExit: (exit) => handler(exit),
      }),
      layers: new LayerStore(session, clock),
      launching: new Map(),
      stopEvents: () => undefined,
      exitRecorder: undefined,
      reconciling: undefined,
      listing: undefined,
    };
    this.#state = state;
    await state.execs.start();
    const listener = {
      onExit: (id: string, exitStatus: number) => this.#onExit(state, asId<ContainerId>(id), exitStatus),
      onProcessExit: (id: string, exitStatus: number) => state.execs.onExit(id, exitStatus),
      onOutOfMemory: (id: string) => {
        const tracked = state.containers.get(asId<ContainerId>(id));
        // The OOM event of a parent cgroup is sent for all its containers. Each container's own cgroup shows
        // whether it was the victim.
        if (tracked !== undefined) tracked.outOfMemory ||= ranOutOfMemory(session, id);
      },
      onGap: () => this.#reconcile(state, RECONCILE_FIRST_MS),
    };
    const events = listenToTasks(session.connection, listener, clock, logger);
    state.stopEvents = () => events.stop();
    state.exitRecorder = await startExitRecorder(directory, session.cgroups.primary);
  }

  launch(spec: ContainerSpec, withoutSlot: WithoutSlot = (work) => work()): Promise<ContainerStarted> {
    return this.#guarded(async (state) => {
      assertValidSpec(spec);
      if (spec.inside !== undefined) return await state.execs.launch(spec, spec.inside);
      const { records } = state.session;
      if (!(await records.create(spec.id))) {
        throw new RuntimeFailure("launch-failed", `container ${spec.id} already exists`);
      }
      state.launching.set(spec.id, {});
      try {
        const pid = await startOnRoot(state, spec, withoutSlot, this.#options.clock);
        if (spec.layer?.isLayerOnly === true) {
          await records.write(spec.id, LAYER_PREPARED);
          return this.#reportAgain(state, spec.id, LAYER_PREPARED);
        }
        this.#track(state, spec.id, pid, state.launching.get(spec.id)?.exitStatus);
        return { id: spec.id, pid };
      } catch (error) {
        // containerd keeps waiting for the shim of an abandoned launch, just as after an agent crash.
        if (isStatus(error, status.DEADLINE_EXCEEDED, status.UNAVAILABLE)) {
          await killShims(new Set([spec.id]), this.#options.clock);
        }
        await this.#removeAll(state, spec.id);
        throw error;
      } finally {
        state.launching.delete(spec.id);
      }
    });
  }

  probe(spec: ContainerSpec): Promise<void> {
    return this.#guarded(async (state) => {
      await state.session.records.create(spec.id);
      try {
        await startWithoutImage(state.session, spec, this.#options.clock);
      } finally {
        await this.#removeAll(state, spec.id);
      }
    });
  }

  recover(id: ContainerId, inside?: ContainerId): Promise<ContainerStarted | "gone"> {
    return this.#guarded(async (state) => {
      if (inside !== undefined) {
        await state.execs.removeLeftover(id, inside);
        return "gone";
      }
      const tracked = state.containers.get(id);
      if (tracked !== undefined) return { id, pid: tracked.pid };
      const record = await state.session.records.read(id);
      if (record?.stage === "running" && record.group !== undefined)
        state.session.podByContainer.set(id, record.group);
      if (record?.stage === "ended") return this.#reportAgain(state, id, record);
      if (record?.stage === "preparing") {
        await this.#removeAll(state, id);
        return "gone";
      }
      const task = await this.#findStartingTask(state, id, record);
      if (task?.status === "STOPPED") return this.#track(state, id, task.pid, task.exitStatus);
      // containerd reports UNKNOWN and no PID if a shim is busy for two seconds. Its container may well be running.
      const pid = task?.pid || (record?.stage === "running" ? record.pid : 0);
      if (task !== undefined && task.status !== "CREATED" && pid > 0) {
        await state.session.sockets.resume(id).catch((error: unknown) => {
          this.#options.logger.warn("runtime.docker-socket-not-resumed", { id, error });
        });
        const started = this.#track(state, id, pid, undefined);
        const recovered = state.containers.get(id);
        if (recovered !== undefined && task.status !== "RUNNING") recovered.pauseChange = Promise.resolve();
        return started;
      }
      if (task === undefined && pid > 0) return await this.#trackLost(state, id, pid);
      await this.#removeAll(state, id);
      return "gone";
    });
  }

  /**
   * Handles a container that was running but is unknown to containerd. Either the host or the shim went down, or a
   * newer containerd has removed the shim and the exit recorder may be about to persist the exit.
   */
  async #trackLost(state: RuntimeState, id: ContainerId, pid: number): Promise<ContainerStarted> {
    await delay(this.#options.clock, SHIM_POLL_MS);
    const record = await state.session.records.read(id);
    return record?.stage === "ended"
      ? this.#reportAgain(state, id, record)
      : this.#track(state, id, pid, "lost");
  }

  /** Concurrent lookups share one List call, because a starting agent looks up all its containers. */
  async #findNow(state: RuntimeState, id: ContainerId): Promise<TaskProcess | undefined> {
    state.listing ??= listTasksById(state.session).finally(() => {
      state.listing = undefined;
    });
    return (await state.listing).get(id) ?? (await findTask(state.session, id));
  }

  /** Waits briefly for a task in state CREATED: the agent may have crashed right after it sent the Start request. */
  async #findStartingTask(state: RuntimeState, id: ContainerId, record: LifecycleRecord | undefined) {
    for (let waited = 0; ; waited += SETTLE_POLL_MS) {
      const task = waited === 0 ? await this.#findNow(state, id) : await findTask(state.session, id);
      const isStarting = task?.status === "CREATED" && record?.stage === "running";
      if (!isStarting || waited >= SHIM_RECOVERY_GRACE_MS) return task;
      await delay(this.#options.clock, SETTLE_POLL_MS);
    }
  }

  inspect(id: ContainerId, pid: number): Promise<ContainerPresence> {
    return this.#guarded(async (state) => {
      if (state.interrupted.has(id)) return "ended";
      const task = await this.#findNow(state, id);
      if (task !== undefined) return task.status === "STOPPED" ? "ended" : "running";
      return (await belongsToContainer(pid, id)) ? "elsewhere" : "ended";
    });
  }

  /** Updates are serialized, so that the last one for a container wins. */
  updateGpus(spec: ContainerSpec, pid: number): Promise<void> {
    const update = this.#lastGpuUpdate.then(() =>
      this.#guarded(({ session }) =>
        updateGpuNodes(spec, pid, session.isolation.cdiDirs ?? DEFAULT_CDI_DIRS),
      ),
    );
    this.#lastGpuUpdate = update.catch(() => undefined);
    return update;
  }

  streams(id: ContainerId): ContainerStreams | undefined {
    return this.#state?.execs.streams(id);
  }

  terminalInput(id: ContainerId): TerminalInput | undefined {
    // The shim may hold the FIFO open for a moment after the exit.
    if (this.#state?.containers.get(id)?.ended) return undefined;
    const session = this.#state?.session;
    const stdin = session && openTerminalInput(terminalDir(session, id));
    return (
      stdin && {
        stdin,
        resize: (size) => resizeTerminalOf(session, id, size),
        close: () => closeInputOf(session, id),
      }
    );
  }

  signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    return this.#guarded(async (state) => {
      const { execs, session } = state;
      if (execs.has(id)) return execs.signal(id, signal);
      await resumeIfPaused(state, id);
      if (signal === "SIGTERM") return stopContainer(session, id, this.#options.clock);
      return signalContainer(session, id, signal);
    });
  }

  controls(id: ContainerId): ContainerControls | undefined {
    const tracked = this.#state?.containers.get(id);
    if (tracked === undefined || tracked.ended) return undefined;
    return {
      signal: (signal) =>
        this.#guarded(async (state) => {
          sendSignal([tracked.pid], signal);
          if (signal === constants.signals.SIGKILL) await resumeIfPaused(state, id);
        }),
      dockerSocket: this.#state?.session.sockets.get(id),
      pause: () => this.#guarded(({ session }) => setPaused(session, id, tracked, true)),
      resume: () => this.#guarded(({ session }) => setPaused(session, id, tracked, false)),
    };
  }

  async imageOf(id: ContainerId): Promise<ContainerImage | undefined> {
    const state = this.#state;
    if (state === undefined || state.execs.has(id)) return undefined;
    return (await readImageRecord(state.session, id))?.image;
  }

  async resize(id: ContainerId, pid: number, limits: ContainerLimits): Promise<void> {
    await this.#guarded(({ session }) => session.cgroups.resize(id, pid, limits));
  }

  oomKills(id: ContainerId): number {
    return this.#state === undefined ? 0 : countOomKills(this.#state.session, id);
  }

  async diskUsage(spec: ContainerSpec, part?: "layer"): Promise<number> {
    return (await this.#layerUsage(spec, "size")) + (part === "layer" ? 0 : await diskUsage(spec.sandbox));
  }

  async inodeUsage(spec: ContainerSpec): Promise<number> {
    return (await this.#layerUsage(spec, "inodes")) + (await inodeUsage(spec.sandbox));
  }

  #layerUsage({ id, layer }: ContainerSpec, unit: "size" | "inodes"): Promise<number> {
    return this.#guarded(async ({ session: { connection, snapshotter }, layers }) =>
      layer === undefined
        ? (await connection.call(snapshotUsage, { snapshotter, key: id }))[unit]
        : await layers.size(layer.id, unit),
    );
  }

  remove(id: ContainerId): Promise<void> {
    return this.#guarded((state) =>
      state.execs.has(id) ? state.execs.remove(id) : this.#removeAll(state, id),
    );
  }

  get images(): LocalImages | undefined {
    return this.#state?.session.images.cluster;
  }

  pullImage(image: WantedImage, launch: Pick<ContainerSpec, "clusterImages" | "policy">): Promise<void> {
    return this.#guarded(async ({ session }) => {
      if (isArchivePath(image.name)) await assertResponds(image.name);
      await assertHostPaths(launch.policy);
      await ensureLaunchImage(session.images, launch, image);
    });
  }

  pruneImages(excluded: readonly string[], needsRoom?: () => Promise<boolean>): Promise<readonly string[]> {
    return this.#guarded(async ({ session, layers }) =>
      session.images.prune([...excluded, ...(await layers.list()).map(({ image }) => image)], needsRoom),
    );
  }

  files(): ContainerFiles | undefined {
    return this.#state?.layers;
  }

  list(): Promise<readonly ContainerId[]> {
    return this.#guarded(async ({ session }) => {
      const inContainerd = (await listAgentContainers(session)).map((id) => asId<ContainerId>(id));
      return [...new Set([...(await session.records.list()), ...inContainerd])];
    });
  }

  async stop(): Promise<void> {
    const state = this.#state;
    this.#state = undefined;
    if (state === undefined) return;
    await state.exitRecorder?.takeOver(state.containers.values().some(({ ended }) => !ended));
    state.stopEvents();
    state.reconciling?.cancel();
    state.session.images.close();
    state.session.sockets.close();
    state.session.connection.close();
    await removeEmptyParents(fallbackParent(state.session.directory));
    await state.session.cgroups.stop();
  }

  async #guarded<T>(work: (state: RuntimeState) => Promise<T>): Promise<T> {
    const state = this.#state;
    if (state === undefined) throw new RuntimeFailure("unavailable", "the containerd runtime is not started");
    try {
      return await work(state);
    } catch (error) {
      throw asRuntimeFailure(error, this.#options.address);
    }
  }

  async #removeAll(state: RuntimeState, id: ContainerId): Promise<void> {
    await resumeIfPaused(state, id);
    state.containers.delete(id);
    state.execs.forget(id);
    await removeContainer(state.session, id, this.#options.clock);
    await state.session.records.remove(id);
  }

  /** @param exitStatus set if the container has already exited; "lost" if its exit status is unknown */
  #track(
    state: RuntimeState,
    id: ContainerId,
    pid: number,
    exitStatus: number | "lost" | undefined,
  ): ContainerStarted {
    state.containers.set(id, { pid, ended: false, outOfMemory: false });
    // Deferred, so that the caller sees the start before the handler gets the exit.
    if (exitStatus !== undefined) this.#options.clock.after(0, () => this.#onExit(state, id, exitStatus));
    return { id, pid };
  }

  #onExit(state: RuntimeState, id: ContainerId, exitStatus: number | "lost"): void {
    const launching = state.launching.get(id);
    if (launching !== undefined && exitStatus !== "lost" && !state.containers.has(id)) {
      launching.exitStatus = exitStatus;
      return;
    }
    const tracked = state.containers.get(id);
    if (tracked === undefined || tracked.ended) return;
    tracked.ended = true;
    this.#finish(state, id, tracked, exitStatus).catch((error: unknown) => {
      this.#options.logger.error("runtime.exit-not-recorded", { id, error });
      tracked.ended = false;
      this.#reconcileLater(state, RECONCILE_MS_MAX);
    });
  }

  /**
   * Persists the exit before deleting the task, which holds the only other copy. Reports it once all output is flushed.
   */
  async #finish(
    state: RuntimeState,
    id: ContainerId,
    tracked: TrackedContainer,
    exitStatus: number | "lost",
  ): Promise<void> {
    const isUnseen = exitStatus === "lost" ? ({ isUnseen: true } as const) : {};
    const waitStatus = exitStatus === "lost" ? WAIT_STATUS_KILLED : waitStatusOfCode(exitStatus);
    const outOfMemory = ranOutOfMemory(state.session, id) || tracked.outOfMemory;
    const exit = { waitStatus, outOfMemory, ...peakMemoryOf(state.session, id), ...isUnseen };
    const forks = waitStatus !== 0 && failedToFork(state.session, id) && { failedToFork: true };
    await state.session.records.write(id, { stage: "ended", pid: tracked.pid, ...exit });
    await deleteStoppedTask(state.session, id).catch((error: unknown) => {
      this.#options.logger.warn("runtime.task-not-deleted", { id, error });
    });
    await waitUntilFlushed(terminalDir(state.session, id), this.#options.clock);
    this.#report(state, tracked, { id, ...exit, ...forks });
  }

  #reportAgain(
    state: RuntimeState,
    id: ContainerId,
    record: LifecycleRecord & { stage: "ended" },
  ): ContainerStarted {
    const { stage: _ended, pid, ...exit } = record;
    const tracked = { pid, ended: true, outOfMemory: exit.outOfMemory };
    state.containers.set(id, tracked);
    this.#options.clock.after(0, () => this.#report(state, tracked, { id, ...exit }));
    return { id, pid };
  }

  #report(state: RuntimeState, tracked: TrackedContainer, exit: ContainerExit): void {
    if (this.#state === state && state.containers.get(exit.id) === tracked) state.handler(exit);
  }

  #reconcileLater(state: RuntimeState, delayMs: number): void {
    state.reconciling?.cancel();
    if (this.#state !== state) return;
    const next = Math.min(delayMs * 2, RECONCILE_MS_MAX);
    state.reconciling = this.#options.clock.after(delayMs, () => this.#reconcile(state, next));
  }

  /** Compares the tracked containers with containerd's tasks to detect missed exit events. */
  #reconcile(state: RuntimeState, nextMs: number): void {
    const running = [...state.containers].filter(([, tracked]) => !tracked.ended);
    const compare = async () => {
      if (running.length === 0) return;
      const found = await this.#pollShimsUntil(state, running, listTasksById(state.session));
      for (const [id, tracked] of running) {
        const task = found.get(id) ?? (await findTask(state.session, id));
        if (task === undefined) await this.#onTaskGone(state, id, tracked);
        else if (task.status === "STOPPED") this.#onExit(state, id, task.exitStatus);
        // An earlier agent process exited before it started the task.
        else if (task.status === "CREATED") await signalContainer(state.session, id, "SIGKILL");
      }
    };
    compare()
      .catch((error: Error) =>
        this.#options.logger.warn("runtime.reconcile-failed", { reason: error.message }),
      )
      .finally(() => this.#reconcileLater(state, nextMs));
  }

  /**
   * Polls the shims for exits until containerd responds, because a restarted containerd may remove them immediately.
   */
  async #pollShimsUntil<Result>(
    state: RuntimeState,
    running: readonly (readonly [ContainerId, TrackedContainer])[],
    response: Promise<Result>,
  ): Promise<Result> {
    let isPending = true;
    const poll = async () => {
      await delay(this.#options.clock, SHIM_POLL_MS);
      const shims = isPending ? await runningShims() : new Map<string, number>();
      while (isPending && this.#state === state) {
        await Promise.all(running.map(([id, tracked]) => this.#pollShim(state, id, tracked, shims.get(id))));
        await delay(this.#options.clock, SHIM_POLL_MS);
      }
    };
    void poll();
    try {
      return await response;
    } finally {
      isPending = false;
    }
  }

  async #pollShim(
    state: RuntimeState,
    id: ContainerId,
    tracked: TrackedContainer,
    shim: number | undefined,
  ): Promise<void> {
    if (tracked.ended || pidExists(tracked.pid) || shim === undefined) return;
    const shimTask = await queryShim(state.session.connection, shim, id);
    if (shimTask?.status === "STOPPED") this.#onExit(state, id, shimTask.exitStatus);
  }

  /** If an agent deleted the task, the exit is in the container's record. */
  async #onTaskGone(state: RuntimeState, id: ContainerId, tracked: TrackedContainer): Promise<void> {
    const record = await state.session.records.read(id);
    // The exit event may have arrived in the meantime.
    if (tracked.ended) return;
    if (record?.stage === "ended") this.#reportAgain(state, id, record);
    else this.#onExit(state, id, "lost");
  }
}
