// The runtime that runs containers through containerd's gRPC API. Containers keep running while the agent is down. An
// exit is persisted before the task is deleted, so that it can be reported again after a restart.
import { join, resolve } from "node:path";
import { status } from "@grpc/grpc-js";
import { asId, type ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Timer, Tracer } from "../../../kernel/ports.ts";
import {
  type Aside,
  type ContainerExit,
  type ContainerKeyboard,
  type ContainerSight,
  type ContainerSpec,
  type ContainerStarted,
  type ContainerStreams,
  type Runtime,
  RuntimeFailure,
} from "../../runtime.ts";
import { removeEmptyParents } from "../cgroups.ts";
import { checkSpec } from "../check-spec.ts";
import { diskUsage } from "../disk-usage.ts";
import {
  RECONCILE_FIRST_MS,
  RECONCILE_MS_MAX,
  SETTLE_POLL_MS,
  SHIM_RECOVERY_GRACE_MS,
  SHIMS_ASKED_MS,
} from "../limits.ts";
import { pause } from "../pause.ts";
import { isOfContainer, isTaken } from "../proc.ts";
import { resizeContainer } from "../resize.ts";
import { containerStatistics } from "../statistics.ts";
import { openKeyboard, untilShown } from "../terminals.ts";
import { WAIT_STATUS_KILLED, waitStatusOfCode } from "../wait-status.ts";
import { DEFAULT_CDI_FOLDERS, DEFAULT_HOSTS_FOLDER } from "./address.ts";
import type { ContainerBook } from "./bookkeeping.ts";
import { asRuntimeFailure, isStatus } from "./connection.ts";
import { terminalFolder } from "./container-streams.ts";
import {
  deleteEndedTask,
  findTask,
  listedTasks,
  listOwn,
  ranOutOfMemory,
  removeContainer,
  resizeTerminalOf,
  signalContainer,
  startContainer,
} from "./containers.ts";
import { type ExitKeeper, startExitKeeper } from "./exit-keeper.ts";
import { showGpus } from "./gpus.ts";
import type { RegistrySettings } from "./images/registry/repository.ts";
import { InsideProcesses } from "./inside.ts";
import type { Isolation } from "./isolation.ts";
import { snapshotUsage, type TaskProcess } from "./methods.ts";
import { openSession, type Session } from "./session.ts";
import { askShim, endShims, runningShims } from "./shim.ts";
import { listenToTasks } from "./task-events.ts";

export interface ContainerdRuntimeOptions {
  /** Absolute path of containerd's socket. */
  readonly address: string;
  /** The containerd namespace, which must contain the images. Defaults to "tepui". */
  readonly namespace?: string;
  /** Defaults to overlayfs if it works, otherwise native. */
  readonly snapshotter?: string;
  /** Defaults to the standard locations of containerd and Docker. */
  readonly registries?: RegistrySettings;
  /** The agent's device and seccomp settings. */
  readonly isolation?: Isolation;
  /** Absolute path of the state directory. Must survive restarts and must not be shared with another agent. */
  readonly directory: string;
  readonly tracer: Tracer;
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
async function endUnborn({ books }: Session, clock: Clock): Promise<ReadonlySet<string>> {
  const ids = await books.list();
  const stages = await Promise.all(ids.map(async (id) => (await books.read(id))?.stage));
  const unborn = new Set<string>(ids.filter((_, index) => stages[index] === "preparing"));
  if (unborn.size > 0) await endShims(unborn, clock);
  return unborn;
}

/** The state of a launched or recovered container, until it is removed. */
interface Tracked {
  readonly pid: number;
  ended: boolean;
  outOfMemory: boolean;
}

interface Live {
  readonly session: Session;
  /** Containers whose launch was interrupted by an agent crash. */
  readonly unborn: ReadonlySet<string>;
  readonly handler: (exit: ContainerExit) => void;
  readonly containers: Map<ContainerId, Tracked>;
  readonly inside: InsideProcesses;
  /** Buffers the exits of containers whose launch has not resolved yet. */
  readonly launching: Map<ContainerId, { exitStatus?: number }>;
  stopEvents(): void;
  keeper: ExitKeeper | undefined;
  reconciling: Timer | undefined;
  listing: Promise<ReadonlyMap<string, TaskProcess>> | undefined;
}

class ContainerdRuntime implements Runtime {
  readonly name = "containerd";
  readonly statistics = containerStatistics();
  readonly resize = resizeContainer;
  readonly #options: ContainerdRuntimeOptions;
  #live: Live | undefined;
  #lastShown: Promise<void> = Promise.resolve();

  constructor(options: ContainerdRuntimeOptions) {
    this.#options = { ...options, directory: resolve(options.directory) };
  }

  async start(handler: (exit: ContainerExit) => void): Promise<void> {
    const { address, directory, tracer, clock, namespace = "tepui", snapshotter } = this.#options;
    if (process.platform !== "linux") {
      throw new RuntimeFailure(
        "unavailable",
        `containerd requires Linux, but the platform is ${process.platform}`,
      );
    }
    const registries = this.#options.registries ?? { hostsFolder: DEFAULT_HOSTS_FOLDER, dockerConfig: null };
    const isolation = this.#options.isolation ?? {};
    const opened = openSession({ address, namespace, snapshotter, registries, directory, isolation, tracer });
    const session = await opened.catch((error: unknown) => {
      throw asRuntimeFailure(error, address);
    });
    const unborn = await endUnborn(session, clock);
    const live: Live = {
      session,
      unborn,
      handler,
      containers: new Map(),
      inside: new InsideProcesses({
        session,
        folder: join(directory, "pipes"),
        notes: join(directory, "inside"),
        clock,
        tracer,
        onExit: (exit) => handler(exit),
      }),
      launching: new Map(),
      stopEvents: () => undefined,
      keeper: undefined,
      reconciling: undefined,
      listing: undefined,
    };
    this.#live = live;
    await live.inside.start();
    const listener = {
      onExit: (id: string, exitStatus: number) => this.#onExit(live, asId<ContainerId>(id), exitStatus),
      onProcessExit: (id: string, exitStatus: number) => live.inside.onExit(id, exitStatus),
      onOutOfMemory: (id: string) => {
        const tracked = live.containers.get(asId<ContainerId>(id));
        // A pod's OOM event is sent for all its containers. Each container's own cgroup shows whether it was the
        // victim.
        if (tracked !== undefined && !session.groups.has(id)) tracked.outOfMemory = true;
      },
      onGap: () => this.#reconcile(live, RECONCILE_FIRST_MS),
    };
    const events = listenToTasks(session.connection, listener, clock, tracer);
    live.stopEvents = () => events.stop();
    live.keeper = await startExitKeeper(directory);
  }

  launch(spec: ContainerSpec, aside: Aside = (work) => work()): Promise<ContainerStarted> {
    return this.#guarded(async (live) => {
      checkSpec(spec);
      if (spec.inside !== undefined) return await live.inside.launch(spec, spec.inside);
      const { books } = live.session;
      if (!(await books.create(spec.id))) {
        throw new RuntimeFailure("launch-failed", `container ${spec.id} already exists`);
      }
      live.launching.set(spec.id, {});
      try {
        const pid = await startContainer(live.session, spec, aside);
        this.#track(live, spec.id, pid, live.launching.get(spec.id)?.exitStatus);
        return { id: spec.id, pid };
      } catch (error) {
        // containerd keeps waiting for the shim of an abandoned launch, just as after an agent crash.
        if (isStatus(error, status.DEADLINE_EXCEEDED, status.UNAVAILABLE)) {
          await endShims(new Set([spec.id]), this.#options.clock);
        }
        await this.#removeAll(live, spec.id);
        throw error;
      } finally {
        live.launching.delete(spec.id);
      }
    });
  }

  recover(id: ContainerId, inside?: ContainerId): Promise<ContainerStarted | "gone"> {
    return this.#guarded(async (live) => {
      if (inside !== undefined) {
        await live.inside.end(id, inside);
        return "gone";
      }
      const tracked = live.containers.get(id);
      if (tracked !== undefined) return { id, pid: tracked.pid };
      const book = await live.session.books.read(id);
      if (book?.stage === "running" && book.group !== undefined) live.session.groups.set(id, book.group);
      if (book?.stage === "ended") return this.#reportAgain(live, id, book);
      if (book?.stage === "preparing") {
        await this.#removeAll(live, id);
        return "gone";
      }
      const task = await this.#findBegun(live, id, book);
      if (task?.status === "STOPPED") return this.#track(live, id, task.pid, task.exitStatus);
      if (task !== undefined && task.status !== "CREATED" && task.status !== "UNKNOWN") {
        return this.#track(live, id, task.pid, undefined);
      }
      if (task === undefined && book?.stage === "running") return await this.#trackLost(live, id, book.pid);
      await this.#removeAll(live, id);
      return "gone";
    });
  }

  /**
   * Handles a container that was running but is unknown to containerd. Either the host or the shim went down, or a
   * newer containerd has removed the shim and the exit recorder may be about to persist the exit.
   */
  async #trackLost(live: Live, id: ContainerId, pid: number): Promise<ContainerStarted> {
    await pause(this.#options.clock, SHIMS_ASKED_MS);
    const book = await live.session.books.read(id);
    return book?.stage === "ended" ? this.#reportAgain(live, id, book) : this.#track(live, id, pid, "lost");
  }

  /** Concurrent lookups share one List call, because a starting agent looks up all its containers. */
  async #findNow(live: Live, id: ContainerId): Promise<TaskProcess | undefined> {
    live.listing ??= listedTasks(live.session).finally(() => {
      live.listing = undefined;
    });
    return (await live.listing).get(id) ?? (await findTask(live.session, id));
  }

  /** Waits briefly for a task in state CREATED: the agent may have crashed right after it sent the Start request. */
  async #findBegun(live: Live, id: ContainerId, book: ContainerBook | undefined) {
    for (let waited = 0; ; waited += SETTLE_POLL_MS) {
      const task = waited === 0 ? await this.#findNow(live, id) : await findTask(live.session, id);
      const isBeginning = task?.status === "CREATED" && book?.stage === "running";
      if (!isBeginning || waited >= SHIM_RECOVERY_GRACE_MS) return task;
      await pause(this.#options.clock, SETTLE_POLL_MS);
    }
  }

  look(id: ContainerId, pid: number): Promise<ContainerSight> {
    return this.#guarded(async (live) => {
      if (live.unborn.has(id)) return "ended";
      const task = await this.#findNow(live, id);
      if (task !== undefined) return task.status === "STOPPED" ? "ended" : "running";
      return (await isOfContainer(pid, id)) ? "elsewhere" : "ended";
    });
  }

  /** Updates are serialized, so that the last one for a container wins. */
  showGpus(spec: ContainerSpec, pid: number): Promise<void> {
    const turn = this.#lastShown.then(() =>
      this.#guarded(({ session }) =>
        showGpus(spec, pid, session.isolation.cdiFolders ?? DEFAULT_CDI_FOLDERS),
      ),
    );
    this.#lastShown = turn.catch(() => undefined);
    return turn;
  }

  streams(id: ContainerId): ContainerStreams | undefined {
    return this.#live?.inside.streams(id);
  }

  keyboard(id: ContainerId): ContainerKeyboard | undefined {
    const session = this.#live?.session;
    const keys = session && openKeyboard(terminalFolder(session, id));
    return keys && { keys, resize: (size) => resizeTerminalOf(session, id, size) };
  }

  signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    return this.#guarded((live) =>
      live.inside.has(id) ? live.inside.signal(id, signal) : signalContainer(live.session, id, signal),
    );
  }

  diskUsage({ id, sandbox }: ContainerSpec): Promise<number> {
    return this.#guarded(async ({ session }) => {
      const { connection, snapshotter } = session;
      const [own, changed] = await Promise.all([
        diskUsage(sandbox),
        connection.call(snapshotUsage, { snapshotter, key: id }),
      ]);
      return own + changed.size;
    });
  }

  remove(id: ContainerId): Promise<void> {
    return this.#guarded((live) =>
      live.inside.has(id) ? live.inside.remove(id) : this.#removeAll(live, id),
    );
  }

  pruneImages(excluded: readonly string[]): Promise<readonly string[]> {
    return this.#guarded((live) => live.session.images.prune(excluded));
  }

  list(): Promise<readonly ContainerId[]> {
    return this.#guarded(async ({ session }) => {
      const inContainerd = (await listOwn(session)).map((id) => asId<ContainerId>(id));
      return [...new Set([...(await session.books.list()), ...inContainerd])];
    });
  }

  async stop(): Promise<void> {
    const live = this.#live;
    this.#live = undefined;
    if (live === undefined) return;
    await live.keeper?.takeOver([...live.containers.values()].some(({ ended }) => !ended));
    live.stopEvents();
    live.reconciling?.cancel();
    live.session.images.close();
    live.session.connection.close();
    await removeEmptyParents(live.session.cgroups.parent);
  }

  async #guarded<T>(work: (live: Live) => Promise<T>): Promise<T> {
    const live = this.#live;
    if (live === undefined) throw new RuntimeFailure("unavailable", "the containerd runtime is not started");
    try {
      return await work(live);
    } catch (error) {
      throw asRuntimeFailure(error, this.#options.address);
    }
  }

  async #removeAll(live: Live, id: ContainerId): Promise<void> {
    live.containers.delete(id);
    live.inside.forget(id);
    await removeContainer(live.session, id, this.#options.clock);
    await live.session.books.remove(id);
  }

  /** @param exitStatus set if the container has already exited; "lost" if its exit status is unknown */
  #track(
    live: Live,
    id: ContainerId,
    pid: number,
    exitStatus: number | "lost" | undefined,
  ): ContainerStarted {
    live.containers.set(id, { pid, ended: false, outOfMemory: false });
    // Deferred, so that the caller sees the start before the handler gets the exit.
    if (exitStatus !== undefined) this.#options.clock.after(0, () => this.#onExit(live, id, exitStatus));
    return { id, pid };
  }

  #onExit(live: Live, id: ContainerId, exitStatus: number | "lost"): void {
    const launching = live.launching.get(id);
    if (launching !== undefined && exitStatus !== "lost" && !live.containers.has(id)) {
      launching.exitStatus = exitStatus;
      return;
    }
    const tracked = live.containers.get(id);
    if (tracked === undefined || tracked.ended) return;
    tracked.ended = true;
    this.#finish(live, id, tracked, exitStatus).catch((error: unknown) => {
      this.#options.tracer.error("runtime.exit-not-noted", { id, error });
      tracked.ended = false;
      this.#reconcileLater(live, RECONCILE_MS_MAX);
    });
  }

  /**
   * Persists the exit before deleting the task, which holds the only other copy. Reports it once all output is flushed.
   */
  async #finish(live: Live, id: ContainerId, tracked: Tracked, exitStatus: number | "lost"): Promise<void> {
    const isUnseen = exitStatus === "lost" ? ({ isUnseen: true } as const) : {};
    const waitStatus = exitStatus === "lost" ? WAIT_STATUS_KILLED : waitStatusOfCode(exitStatus);
    const outOfMemory = (await ranOutOfMemory(live.session, id)) || tracked.outOfMemory;
    const end = { waitStatus, outOfMemory, ...isUnseen };
    await live.session.books.write(id, { stage: "ended", pid: tracked.pid, ...end });
    await deleteEndedTask(live.session, id).catch((error: unknown) => {
      this.#options.tracer.warn("runtime.task-not-deleted", { id, error });
    });
    await untilShown(terminalFolder(live.session, id), this.#options.clock);
    this.#report(live, tracked, { id, ...end });
  }

  #reportAgain(live: Live, id: ContainerId, book: ContainerBook & { stage: "ended" }): ContainerStarted {
    const { stage: _ended, pid, ...end } = book;
    const tracked = { pid, ended: true, outOfMemory: end.outOfMemory };
    live.containers.set(id, tracked);
    this.#options.clock.after(0, () => this.#report(live, tracked, { id, ...end }));
    return { id, pid };
  }

  #report(live: Live, tracked: Tracked, exit: ContainerExit): void {
    if (this.#live === live && live.containers.get(exit.id) === tracked) live.handler(exit);
  }

  #reconcileLater(live: Live, delayMs: number): void {
    live.reconciling?.cancel();
    if (this.#live !== live) return;
    const next = Math.min(delayMs * 2, RECONCILE_MS_MAX);
    live.reconciling = this.#options.clock.after(delayMs, () => this.#reconcile(live, next));
  }

  /** Compares the tracked containers with containerd's tasks to detect missed exit events. */
  #reconcile(live: Live, nextMs: number): void {
    const running = [...live.containers].filter(([, tracked]) => !tracked.ended);
    const compare = async () => {
      if (running.length === 0) return;
      const found = await this.#unlessAway(live, running, listedTasks(live.session));
      for (const [id, tracked] of running) {
        const task = found.get(id) ?? (await findTask(live.session, id));
        if (task === undefined) await this.#onTaskGone(live, id, tracked);
        else if (task.status === "STOPPED") this.#onExit(live, id, task.exitStatus);
      }
    };
    compare()
      .catch((error: Error) =>
        this.#options.tracer.warn("runtime.reconcile-failed", { reason: error.message }),
      )
      .finally(() => this.#reconcileLater(live, nextMs));
  }

  /**
   * Polls the shims for exits until containerd responds, because a restarted containerd may remove them immediately.
   */
  async #unlessAway<Answer>(
    live: Live,
    running: readonly (readonly [ContainerId, Tracked])[],
    answer: Promise<Answer>,
  ): Promise<Answer> {
    let isAway = true;
    const ask = async () => {
      await pause(this.#options.clock, SHIMS_ASKED_MS);
      const shims = isAway ? await runningShims() : new Map<string, number>();
      while (isAway && this.#live === live) {
        await Promise.all(running.map(([id, tracked]) => this.#askShim(live, id, tracked, shims.get(id))));
        await pause(this.#options.clock, SHIMS_ASKED_MS);
      }
    };
    void ask();
    try {
      return await answer;
    } finally {
      isAway = false;
    }
  }

  async #askShim(live: Live, id: ContainerId, tracked: Tracked, shim: number | undefined): Promise<void> {
    if (tracked.ended || isTaken(tracked.pid) || shim === undefined) return;
    const state = await askShim(live.session.connection, shim, id);
    if (state?.status === "STOPPED") this.#onExit(live, id, state.exitStatus);
  }

  /** If an agent deleted the task, the exit is in the container's record. */
  async #onTaskGone(live: Live, id: ContainerId, tracked: Tracked): Promise<void> {
    const book = await live.session.books.read(id);
    // The exit event may have arrived in the meantime.
    if (tracked.ended) return;
    if (book?.stage === "ended") this.#reportAgain(live, id, book);
    else this.#onExit(live, id, "lost");
  }
}
