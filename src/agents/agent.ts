// The agent: runs the supervisor and performs its I/O. Inputs are handled in arrival order. The records that a batch of
// inputs changed are checkpointed together, and only then are the batch's effects performed, so that tasks survive a
// crash of the agent.

import type { GpuListing } from "../contract/devices/gpu-api.ts";
import type { ExecutorCall, ResourceStatistics } from "../contract/types.ts";
import { CHECK_OUTPUT_FILE } from "../kernel/agents/check-output.ts";
import { delay } from "../kernel/concurrency/timers.ts";
import { errorMessage } from "../kernel/errors.ts";
import type { ContainerId } from "../kernel/ids.ts";
import { replaceAll } from "../kernel/lists.ts";
import type { Timer } from "../kernel/ports.ts";
import { adoptPod } from "../migrations/agents/pods.ts";
import { AgentAdmission } from "./admission.ts";
import {
  type Agent,
  type AgentExit,
  type AgentOptions,
  type AgentStatus,
  type ContainerEndpoint,
  type ExecutorEndpoint,
  type ExecutorStream,
  toSupervisorSettings,
} from "./agent-types.ts";
import { type Change, type Checkpoints, openCheckpoints } from "./checkpoints/checkpoints.ts";
import type { ContainerRecord } from "./checkpoints/records.ts";
import { Checker } from "./checks/checker.ts";
import { Departure } from "./departure.ts";
import { FetchQueue } from "./fetcher/fetch-queue.ts";
import type { ContainerFiles } from "./files/container-files.ts";
import { UploadRoom } from "./files/upload-room.ts";
import { GpuInventory } from "./gpus/inventory.ts";
import type { GpuCall } from "./gpus/model.ts";
import { gpuStatistics } from "./gpus/readings.ts";
import { LaunchHealth } from "./launch-health.ts";
import { LaunchQueue } from "./launch-queue.ts";
import {
  DISK_WATCH_MS_DEFAULT,
  FULL_DISK_RETRY_MS,
  LAUNCH_BATCH_MS,
  REGISTRATION_MS_MIN,
  SECRETS_PURGE_MS,
  TIMER_MS_MAX,
} from "./limits.ts";
import { MasterLink } from "./master-link.ts";
import { recoverNetwork, removeOrphanedNetworks } from "./networks/recovery.ts";
import { OversubscriptionMonitor } from "./oversubscription/monitor.ts";
import { denyMemberEntry } from "./policy/launch-policy.ts";
import { watchMemory } from "./policy/memory-guard.ts";
import { groupUsage, joinNamespaceGroup, watchNamespaceGroups } from "./policy/namespace-groups.ts";
import { AgentRejected, listRunningWorkloads } from "./running-workloads.ts";
import type { ContainerControls, ContainerLimits } from "./runtime.ts";
import { toContainer, toVolume } from "./sandboxes/destinations.ts";
import { evictOnDiskPressure } from "./sandboxes/disk-eviction.ts";
import { DiskRoom } from "./sandboxes/disk-room.ts";
import { DiskWatch } from "./sandboxes/disk-watch.ts";
import { withFillRoom } from "./sandboxes/fill-room.ts";
import { evictOnInodePressure } from "./sandboxes/inode-eviction.ts";
import { LowDiskCollector } from "./sandboxes/low-disk.ts";
import { findContainer } from "./supervisor/container-calls.ts";
import { type ClockReading, type Core, createCore, isPausing, loadRecords } from "./supervisor/core.ts";
import type { CallReply, Effect, Input, MasterFrame } from "./supervisor/effects.ts";
import { generationOf, hasMovedMachine } from "./supervisor/machine-identity.ts";
import { watchOomKills } from "./supervisor/oom-kills.ts";
import {
  buildRegistration,
  forgetAll,
  handle,
  isIdle,
  summarize,
  sweepSandboxes,
  takeOutput,
} from "./supervisor/supervisor.ts";
import type { AgentState } from "./views/agent-state.ts";
import { listImages, listInventory } from "./views/inventory.ts";
import { performVolumeEffect } from "./volumes/effects.ts";
import { Mover } from "./volumes/moves/mover.ts";
import { Holders } from "./volumes/rbd/holders.ts";
import { findNamedVolume, localVolumes, mountedSubpaths, resumeVolumes } from "./volumes/volumes.ts";

export type { Agent } from "./agent-types.ts";

type Phase = "new" | "recovering" | "running" | "stopped";

export function createAgent(options: AgentOptions): Agent {
  return new AgentDriver(options);
}

class AgentDriver implements Agent {
  readonly executors: ExecutorEndpoint;
  readonly containers: ContainerEndpoint;
  readonly uploadRoom: UploadRoom;
  readonly #options: AgentOptions;
  readonly #core: Core;
  readonly #link: MasterLink;
  readonly #departure: Departure;
  #checkpoints: Checkpoints | null = null;
  #phase: Phase = "new";
  #inputs: Input[] = [];
  #pumping: Promise<void> | null = null;
  #purgeTimer: Timer | null = null;
  #isPurgeDue = false;
  #timer: Timer | null = null;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #nextRequest = 0;
  readonly #replies = new Map<number, (reply: CallReply) => void>();
  readonly #streams = new Map<string, ExecutorStream>();
  readonly #launches: LaunchQueue;
  readonly #launchHealth: LaunchHealth;
  readonly #gpus: GpuInventory | undefined;
  readonly #oversubscription: OversubscriptionMonitor | undefined;
  readonly #fetches: FetchQueue;
  readonly #checker: Checker;
  readonly #admission: AgentAdmission;
  readonly #mover: Mover | undefined;
  readonly #holders: Holders | undefined;
  /** Background jobs in progress. */
  readonly #backgroundJobs = new Set<Promise<void>>();
  readonly #diskWatch: DiskWatch;
  readonly #room: DiskRoom;
  #evictionStops: readonly (() => void)[] = [];
  readonly #lowDisk: LowDiskCollector;
  #finishBatchWait: () => void = () => undefined;
  #stopNamespaceWatch: (() => void) | undefined;
  #stopMemoryWatch: (() => void) | undefined;
  #stopOomWatch: (() => void) | undefined;
  #exitWaiters: (() => void)[] = [];
  #isRejected = false;

  constructor(options: AgentOptions) {
    this.#options = options;
    this.#core = createCore(toSupervisorSettings(options), options.random, options.logger);
    this.#room = new DiskRoom(this.#core, options);
    this.uploadRoom = new UploadRoom(this.#core, this.#room);
    this.#diskWatch = new DiskWatch(this.#core, {
      ...options,
      room: this.#room,
      intervalMs: options.settings.diskWatchMs ?? DISK_WATCH_MS_DEFAULT,
      enforcesSizes: options.settings.diskWatchMs !== undefined,
      steadyMs: () => this.#readClocks().steadyMs,
      onInput: (input) => this.#enqueueInput(input),
    });
    const onChange = () => this.#enqueueInput({ kind: "tick" });
    const onIdle = (id: ContainerId, count: number) => this.#enqueueInput({ kind: "idle-gpus", id, count });
    this.#gpus =
      options.gpus && new GpuInventory(this.#core, { ...options, host: options.gpus, onChange, onIdle });
    this.#oversubscription =
      options.oversubscription &&
      new OversubscriptionMonitor(this.#core, {
        ...options.oversubscription,
        clock: options.clock,
        onInput: (input) => this.#enqueueInput(input),
      });
    this.#launchHealth = new LaunchHealth(options);
    this.#launches = new LaunchQueue({
      ...options,
      joinNamespace: (container) =>
        joinNamespaceGroup(this.#core, options.runtime.namespaceGroups, container),
      withLayerLimit: (container, spec) =>
        withFillRoom(this.#core, this.#room, container, this.#diskWatch.withLayerLimit(container, spec)),
      checkGpus: async (spec) => await this.#gpus?.check(spec),
      isRunning: () => this.#phase === "running",
      onInput: (input) => {
        if (input.kind === "started") this.#oversubscription?.onStarted(input.id);
        if (input.kind === "launch-failed") this.#launchHealth.onLaunchFailed(input.code);
        this.#enqueueInput(input);
      },
    });
    this.#lowDisk = new LowDiskCollector(this.#core, {
      ...options,
      headroom: options.settings.gcDiskHeadroom ?? 0,
      steadyMs: () => this.#readClocks().steadyMs,
      onRemoved: (path) => this.#enqueueInput({ kind: "sandbox-removed", path }),
    });
    this.#fetches = new FetchQueue({
      ...options,
      makeRoom: this.#lowDisk.makeRoom,
      withRoom: (container, fetch) => {
        const destination = toContainer(this.#core, container);
        return this.#room.write((reserve) => fetch((bytes) => reserve(destination, bytes)));
      },
      onInput: (input) => this.#enqueueInput(input),
    });
    this.#link = new MasterLink({
      ...options,
      launchProblem: () => this.#launchHealth.problem(),
      gpuReport: () => this.#gpus?.report(),
      onRefused: () => this.#gpus?.onRefused() === true,
      volumeUsage: () => this.#diskWatch.volumeUsage(),
      namespaceUsage: () => [
        ...this.#diskWatch.usage(),
        ...groupUsage(this.#core, options.runtime.namespaceGroups),
      ],
      onDialed: (attempt) => this.#enqueueInput({ kind: "dialed", attempt }),
      onFrame: (frame) => this.#onFrame(frame),
      onRejected: (reason) => this.#exitRejected(reason),
      onDuplicateId: (reason) => isIdle(this.#core) && void this.#takeNewIdentity(reason),
      diskGeneration: () => this.#advanceGeneration(),
      listInventory: async ({ knownImages }) => [
        ...listInventory(this.#core, options.clusterNetwork?.table),
        ...(await listImages(options.runtime.images, new Set(knownImages))),
      ],
      onRevoked: (certificates) => options.onRevoked?.(certificates),
    });
    this.#departure = new Departure({
      clock: options.clock,
      isRegistered: () => this.#link.status().registered,
      send: (frame) => this.#link.send(frame),
      shutDown: () =>
        this.#enqueueInput({
          kind: "shutdown",
          reason: "left",
          keepsId: this.#core.drain?.markGone !== true,
        }),
      wake: onChange,
    });
    this.#admission = new AgentAdmission(this.#core, this.#room, options);
    const { transfers } = options;
    this.#mover =
      transfers &&
      new Mover({
        ...options,
        transfers,
        withRoom: (path, copy) => {
          const record = this.#core.volumes.get(path);
          const destination = record && { ...toVolume(this.#core, record), isReplaced: true };
          return this.#room.write((reserve) =>
            copy(async (bytes) => destination && (await reserve(destination, bytes))),
          );
        },
        send: (frame) => this.#link.send(frame),
      });
    this.#holders =
      options.blockStorage &&
      new Holders({
        ...options,
        core: this.#core,
        storage: options.blockStorage,
        send: (report) => this.#link.send({ kind: "rbd-report", report }),
        change: (path, change) =>
          this.#request((requestId) => ({ kind: "rbd-changed", requestId, path, change })),
      });
    this.executors = {
      call: (call, stream) => this.#executorCall(call, stream),
      disconnected: (streamId) => this.#onExecutorDisconnected(streamId),
    };
    this.containers = {
      call: (call) => this.#request((requestId) => ({ kind: "container-call", requestId, call })),
      streams: (path) => {
        const container = findContainer(this.#core, path);
        return container && options.runtime.streams?.(container.containerId);
      },
      attached: (path) => {
        const container = findContainer(this.#core, path);
        if (container?.phase !== "running" || container.pid === 0) return undefined;
        const { containerId, pid, spec } = container;
        if (spec.inside !== undefined || spec.io !== undefined) return undefined;
        const terminalInput = () => options.runtime.terminalInput?.(containerId, pid);
        return { sandbox: spec.sandbox, hasTerminal: spec.terminal !== undefined, terminalInput };
      },
    };
    this.#checker = new Checker({
      ...options,
      containers: this.containers,
      saveOutput:
        options.sandboxes.writeFile &&
        ((id, output) => {
          const sandbox = this.#core.containers.get(id)?.sandbox;
          // Ignore a failed write, because a full disk must not affect the check.
          if (sandbox !== undefined)
            options.sandboxes.writeFile?.(sandbox, CHECK_OUTPUT_FILE, output).catch(() => undefined);
        }),
      wasPaused: (id) => options.backups?.hasPaused(id) === true,
      onInput: (input) => this.#enqueueInput(input),
    });
  }

  async start(): Promise<void> {
    this.#phase = "recovering";
    this.#checkpoints = await openCheckpoints(this.#options.disk, () => this.#waitForDiskSpace());
    loadRecords(this.#core, this.#checkpoints.recovered);
    await this.#options.backups?.start({
      core: this.#core,
      containers: this.containers,
      room: this.#room,
      holders: this.#holders,
    });
    await this.#options.runtime.start((exit) => this.#enqueueInput({ kind: "exited", exit }));
    if (this.#gpus !== undefined) await this.#gpus.start();
    await this.#checkCompatibility();
    await this.#options.images?.start(this.#options.runtime.images, this.#lowDisk.makeRoom);
    const found = await this.#recoverContainers();
    this.#options.logForwarder?.start();
    this.#phase = "running";
    this.#core.now = this.#readClocks();
    sweepSandboxes(this.#core);
    resumeVolumes(this.#core);
    replaceAll(this.#inputs, [...found, ...this.#inputs]);
    await this.#pump();
    this.#perform({ do: "start-holders" });
    this.#options.usageHistory?.start(this.#core);
    this.#diskWatch.start();
    this.#evictOnDiskPressure();
    this.#lowDisk.start();
    this.#oversubscription?.start();
    const groups = this.#options.runtime.namespaceGroups;
    this.#stopNamespaceWatch = groups && watchNamespaceGroups(this.#core, groups, this.#options);
    const guard = this.#options.runtime.memoryGuard;
    const { resources = [] } = this.#options.settings.info;
    this.#stopMemoryWatch = guard && watchMemory(this.#core, guard, resources, this.#options);
    this.#stopOomWatch = watchOomKills(this.#core, this.#options, (id, count) =>
      this.#enqueueInput({ kind: "oom-kills", id, count }),
    );
    if (this.#core.agentId !== null || !hasMovedMachine(this.#core)) this.#link.start();
    else void this.#takeNewIdentity("the disk is from another machine");
    // Runs in the background, so that registration is not delayed.
    this.#runInBackground("kill orphans", this.#killOrphans());
    void this.#options.sandboxes.removeLeftovers?.(() => this.#phase !== "running");
  }

  /** The keys come first, because the masters bind the new id to the certificate that registers it. */
  async #takeNewIdentity(reason: string): Promise<void> {
    const { replaceKeys, clock, logger } = this.#options;
    this.#link.stop();
    try {
      await replaceKeys?.();
    } catch (error) {
      logger.warn("waiting for a certificate of its own", { reason: errorMessage(error) });
      return void clock.after(
        REGISTRATION_MS_MIN,
        () => this.#phase === "running" && void this.#takeNewIdentity(reason),
      );
    }
    this.#enqueueInput({ kind: "duplicate-id", reason });
    if (this.#phase === "running") this.#link.start();
  }

  /** Returns the previous generation, because the current one may not be on the disk yet. */
  #advanceGeneration(): number | undefined {
    const generation = generationOf(this.#core);
    if (localVolumes(this.#core).length === 0) return undefined;
    this.#enqueueInput({ kind: "disk-generation", generation: generation + 1 });
    return Math.max(0, generation - 1);
  }

  #evictOnDiskPressure(): void {
    const intervalMs = this.#options.settings.diskWatchMs;
    if (intervalMs === undefined) return;
    const onEvicted = (id: ContainerId, reason: string) =>
      this.#enqueueInput({ kind: "disk-exceeded", id, reason });
    const options = { diskStatus: () => null, ...this.#options, intervalMs, onEvicted };
    this.#evictionStops = [
      evictOnDiskPressure(this.#core, options),
      evictOnInodePressure(this.#core, { ...options, collect: () => this.#lowDisk.restoreHeadroom() }),
    ];
  }

  async stop(): Promise<void> {
    this.#halt();
    await this.#pumping;
    await this.#launchHealth.stop();
    await this.#fetches.stop();
    await this.#options.backups?.stop();
    await this.#options.usageHistory?.stop();
    if (this.#options.logForwarder) await this.#options.logForwarder.stop();
    for (const stream of this.#streams.values()) stream.close();
    await this.#options.runtime.stop();
    await this.#checkpoints?.close();
  }

  async shutdown(): Promise<void> {
    if (this.#phase === "stopped") return;
    const exited = new Promise<void>((resolve) => this.#exitWaiters.push(resolve));
    this.#enqueueInput({ kind: "shutdown", reason: "shutdown" });
    await exited;
  }

  leave(withinMs: number): void {
    if (this.#phase !== "stopped") this.#departure.begin(withinMs);
  }

  get leaveWait(): string | undefined {
    // The masters shut the agent down when they mark it gone.
    return this.#core.shutdown?.byMaster === true ? undefined : this.#departure.waitsFor;
  }

  status(): AgentStatus {
    return { ...summarize(this.#core), link: this.#link.status(), recovering: this.isRecovering };
  }

  listGpus(): GpuListing {
    return this.#gpus?.list() ?? { gpus: [], notices: [] };
  }

  changeGpu(call: GpuCall): Promise<CallReply> {
    return this.#request((requestId) => ({ kind: "gpu-call", requestId, call }));
  }

  get isRecovering(): boolean {
    return this.#phase !== "running";
  }

  get state(): AgentState {
    return this.#core;
  }

  get files(): ContainerFiles | undefined {
    return this.#options.runtime.files?.();
  }

  denyMemberEntry(container: ContainerRecord): string | null {
    return denyMemberEntry(this.#core, container);
  }

  volumeData(owner: string, name: string): string | undefined {
    const record = findNamedVolume(this.#core, owner, name);
    if (record?.rbd !== undefined && record.phase !== "ready") return undefined;
    return record && `${this.#core.settings.absoluteVolume(record.path)}/data`;
  }

  mountedSubpaths(data: string): readonly string[] {
    return mountedSubpaths(this.#core, data);
  }

  async usage(id: ContainerId): Promise<ResourceStatistics | null> {
    const pid = this.#core.containers.get(id)?.pid ?? 0;
    const statistics = await this.#options.runtime.statistics?.(id, pid);
    return statistics ? { ...statistics, ...gpuStatistics(this.#core, id) } : null;
  }

  controls(id: ContainerId): ContainerControls | undefined {
    return this.#options.runtime.controls?.(id);
  }

  async resize(id: ContainerId, limits: ContainerLimits): Promise<void> {
    const { runtime } = this.#options;
    const container = this.#core.containers.get(id);
    if (container === undefined) return;
    try {
      await runtime.resize?.(id, container.pid, limits);
    } catch (error) {
      await runtime.resize?.(id, container.pid, container.limits ?? container.spec.limits);
      throw error;
    }
    await this.containers.call({ do: "record-limits", path: [id], limits });
  }

  async pruneImages(
    excluded: readonly string[],
    needsRoom?: () => Promise<boolean>,
  ): Promise<readonly string[]> {
    return (await this.#options.runtime.pruneImages?.(excluded, needsRoom)) ?? [];
  }

  /** Rejects if the configuration is incompatible with the running workloads. Runs before any container is modified. */
  async #checkCompatibility(): Promise<void> {
    const { findIncompatibility, runtime } = this.#options;
    if (findIncompatibility === undefined) return;
    const { resources = [] } = this.#core.settings.info;
    const reason = await findIncompatibility(await listRunningWorkloads(this.#core, runtime), resources);
    if (reason === null) return;
    await this.stop();
    throw new AgentRejected(reason);
  }

  /** Recovers all checkpointed containers from the runtime, concurrently. */
  async #recoverContainers(): Promise<readonly Input[]> {
    const { containers } = this.#core;
    const inputs = await Promise.all(
      [...containers.values()].map((container) => this.#recoverContainer(container)),
    );
    await removeOrphanedNetworks(this.#options, [...containers.keys()]);
    return inputs.flat();
  }

  async #recoverContainer(container: ContainerRecord): Promise<readonly Input[]> {
    const { containerId: id } = container;
    // A pod has no process, so the runtime does not track it.
    const mayHaveProcess = container.phase !== "ended" && container.kind !== "pod";
    // The previous agent process may have exited between the start of the container and that of its log.
    if (mayHaveProcess && container.phase === "launching") this.#options.logs?.launched(container.spec);
    else if (mayHaveProcess) this.#options.logs?.recovered(container.spec);
    const found = mayHaveProcess ? await this.#options.runtime.recover(id, container.spec.inside) : "gone";
    const isLive = found !== "gone" || (container.phase === "running" && container.kind === "pod");
    if (isLive && container.kind === "pod") await adoptPod(this.#options.sandboxes, container);
    const network = isLive ? await recoverNetwork(this.#options.networks, container) : [];
    const image = container.phase === "launching" ? await this.#options.runtime.imageOf?.(id) : undefined;
    return [...network, { kind: "recovered", id, pid: found === "gone" ? null : found.pid, image }];
  }

  /** Kills the containers that have no checkpoint record. */
  async #killOrphans(): Promise<void> {
    const { runtime, networks, logger } = this.#options;
    const ids = new Set(await runtime.list());
    const orphans = [...ids].filter((id) => !this.#core.containers.has(id));
    const killStrays = async () => {
      const strays = await runtime.killStrays?.((id) => ids.has(id) || this.#core.containers.has(id));
      for (const id of strays ?? []) {
        logger.warn("orphan container killed", { id });
        await networks.leave(id);
      }
    };
    await Promise.all([killStrays(), ...orphans.map((id) => this.#killOrphan(id))]);
  }

  async #killOrphan(id: ContainerId): Promise<void> {
    const { runtime, networks, logger } = this.#options;
    logger.warn("orphan container killed", { id });
    const found = await runtime.recover(id);
    if (found === "gone") await runtime.remove(id).then(() => networks.leave(id));
    else await runtime.signal(id, "SIGKILL");
  }

  #onFrame(frame: MasterFrame): void {
    // A shutdown in response to a registration means that the master rejected the agent.
    if (frame.kind === "shutdown" && !this.#link.status().registered) this.#isRejected = true;
    if (frame.kind === "registered") this.#onRegistered(frame);
    if (frame.kind === "network-config" || frame.kind === "network-changes" || frame.kind === "network-table")
      this.#options.clusterNetwork?.receive(frame, (status) => this.#link.send(status));
    else if (frame.kind === "backup-job")
      this.#options.backups?.receive(frame, (result) => this.#link.send(result));
    else if (frame.kind === "images-plan" || frame.kind === "image-sources")
      this.#options.images?.receive(frame);
    else if (frame.kind === "admission-query")
      void this.#admission.respond(frame).then((result) => this.#link.send(result));
    else if (frame.kind === "leave-status") this.#departure.receive(frame);
    else if (frame.kind === "copy-volumes") this.#mover?.receive(frame);
    else if (frame.kind === "usage-query") this.#options.usageHistory?.receive(frame);
    else this.#enqueueInput({ kind: "frame", frame });
  }

  #onRegistered(frame: Extract<MasterFrame, { readonly kind: "registered" }>): void {
    const { onDnsConfig, images, usageHistory } = this.#options;
    onDnsConfig?.(frame.names ?? null);
    this.#mover?.onRegistered();
    this.#holders?.onRegistered();
    this.#gpus?.onRegistered();
    this.#oversubscription?.connect((report) => this.#link.send(report));
    images?.connect(frame.agentId, (report) => this.#link.send(report));
    usageHistory?.connect((report) => this.#link.send(report));
  }

  /** Exits after a rejected registration. Tasks and executors keep running. */
  #exitRejected(reason: string): void {
    void this.stop().then(() => this.#options.onExit({ reason, failed: false, refused: true }));
  }

  #enqueueInput(input: Input): void {
    if (this.#phase === "stopped") return;
    this.#inputs.push(input);
    if (this.#phase === "running") void this.#pump();
  }

  #pump(): Promise<void> {
    this.#pumping ??= this.#work().finally(() => {
      this.#pumping = null;
      // Handle inputs that arrived after the queue was last checked.
      if ((this.#inputs.length > 0 || this.#isPurgeDue) && this.#phase === "running") void this.#pump();
    });
    return this.#pumping;
  }

  async #work(): Promise<void> {
    try {
      await this.#drain();
    } catch (error) {
      this.#fail(error);
    }
  }

  async #drain(): Promise<void> {
    do {
      if (this.#launches.hasBacklog) await this.#waitForBatch();
      const { changes, effects } = this.#step();
      await this.#save(changes);
      this.#options.backups?.wake();
      this.#options.logForwarder?.wake();
      for (const effect of effects) this.#perform(effect);
      this.#holders?.wake();
      if (this.#gpus?.isOutdated && this.#core.shutdown === null) this.#link.registerAgain();
      this.#launches.cancelTerminating();
      await this.#purgeSecrets();
      await this.#exitIfDone();
    } while (this.#inputs.length > 0 && this.#phase === "running");
    this.#armTimer();
    this.#options.usageHistory?.wake();
  }

  /**
   * Waits briefly, so that the inputs that arrive meanwhile share one disk write, one message to the master and one
   * Raft log entry.
   */
  #waitForBatch(): Promise<void> {
    return new Promise((resolve) => {
      this.#finishBatchWait = resolve;
      this.#options.clock.after(LAUNCH_BATCH_MS, resolve);
    });
  }

  #step(): ReturnType<typeof takeOutput> {
    const inputs = this.#inputs;
    this.#inputs = [];
    for (const input of inputs) handle(this.#core, input, this.#readClocks());
    this.#gpus?.updateOffer();
    return takeOutput(this.#core);
  }

  /** Tasks keep running meanwhile, and no effect is performed before its checkpoint is written. */
  #waitForDiskSpace(): Promise<void> {
    const { logger, clock } = this.#options;
    logger.error("the disk is full; waiting for free space", { retryMs: FULL_DISK_RETRY_MS });
    return delay(clock, FULL_DISK_RETRY_MS);
  }

  async #save(changes: readonly Change[]): Promise<void> {
    if (changes.length > 0) await this.#checkpoints?.commit(changes);
  }

  /** The journal is append-only, so a removed task's secrets would otherwise stay in it until the next compaction. */
  async #purgeSecrets(): Promise<void> {
    if (this.#phase !== "running") return;
    if (this.#isPurgeDue) {
      this.#isPurgeDue = false;
      await this.#checkpoints?.compact();
    }
    if (this.#checkpoints?.hasDeletedSecrets !== true || this.#phase !== "running") return;
    this.#purgeTimer ??= this.#options.clock.after(SECRETS_PURGE_MS, () => {
      this.#purgeTimer = null;
      this.#isPurgeDue = true;
      void this.#pump();
    });
  }

  /** After a failed write the disk's contents are unknown, so the agent must not perform any further effect. */
  #fail(error: unknown): void {
    this.#halt();
    this.#options.logger.error("checkpoint failed", { error: errorMessage(error) });
    this.#options.onExit({ reason: `checkpoint failed: ${errorMessage(error)}`, failed: true });
  }

  #halt(): void {
    this.#phase = "stopped";
    this.#launches.cancelTerminating();
    this.#checker.stop();
    this.#departure.stop();
    this.#gpus?.stop();
    this.#mover?.advance([]);
    this.#holders?.stop();
    this.#stopNamespaceWatch?.();
    this.#stopMemoryWatch?.();
    this.#stopOomWatch?.();
    this.#timer?.cancel();
    this.#purgeTimer?.cancel();
    this.#diskWatch.stop();
    for (const stop of this.#evictionStops) stop();
    this.#lowDisk.stop();
    this.#oversubscription?.stop();
    this.#options.logs?.stop();
    this.#options.images?.stop();
    this.#finishBatchWait();
    this.#link.stop();
    for (const reply of this.#replies.values()) reply({ status: 503, text: "Agent is stopping" });
    this.#replies.clear();
  }

  async #exitIfDone(): Promise<void> {
    const shutdown = this.#core.shutdown;
    if (shutdown === null || this.#phase !== "running" || !isIdle(this.#core)) return;
    if (this.#holders?.areSettled === false) return;
    if (this.#core.tasks.size > 0 && this.#departure.mayDeliver) return;
    const departure = this.#departureKind();
    // Let the container cleanup finish: no later agent process will do it.
    await this.#launchHealth.stop();
    await Promise.all(this.#backgroundJobs);
    await this.#options.clusterNetwork
      ?.leave()
      .catch((error: unknown) => this.#options.logger.warn("cluster-network.not-removed", { error }));
    const isLeaving = !isPausing(this.#core);
    if (isLeaving) {
      forgetAll(this.#core);
      await this.#save(takeOutput(this.#core).changes);
      if (!shutdown.byMaster) await this.#link.unregister();
    }
    this.#halt();
    if (this.#options.logForwarder) await this.#options.logForwarder.stop(isLeaving);
    await this.#options.runtime.stop();
    for (const resolve of this.#exitWaiters) resolve();
    const { reason } = shutdown;
    this.#options.onExit({
      reason,
      failed: false,
      ...(departure && { departure }),
      ...(this.#isRejected ? { refused: true } : {}),
    });
  }

  /** Undefined if the masters have shut the agent down for another reason, such as maintenance, after which it returns. */
  #departureKind(): AgentExit["departure"] {
    const { shutdown, drain } = this.#core;
    if (isPausing(this.#core)) return "left";
    if (shutdown?.byMaster === false || this.#departure.hasBegun) return "gone";
    return drain?.markGone !== true ? undefined : drain.isLeave ? "gone" : "retired";
  }

  #armTimer(): void {
    const atMs = this.#core.deadlines.next() ?? Number.POSITIVE_INFINITY;
    if (this.#phase !== "running" || atMs === this.#timerAtMs) return;
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    if (!Number.isFinite(atMs)) return;
    const delayMs = Math.min(Math.max(0, atMs - this.#options.clock.monotonicMs()), TIMER_MS_MAX);
    this.#timer = this.#options.clock.after(delayMs, () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.#enqueueInput({ kind: "tick" });
    });
  }

  #perform(effect: Effect): void {
    switch (effect.do) {
      case "send":
        this.#link.send(effect.frame);
        break;
      case "register":
        this.#register(effect.attempt);
        break;
      case "fetch":
        this.#fetches.add(effect.container, effect.policy);
        break;
      case "cancel-fetch":
        this.#fetches.cancel(effect.id);
        break;
      case "launch":
        this.#launches.add(effect);
        break;
      case "run-check":
        this.#checker.schedule(effect);
        break;
      case "reply":
        this.#reply(effect.requestId, effect.reply);
        break;
      case "executor-event":
        this.#streams.get(effect.streamId)?.send(effect.event);
        break;
      case "executor-close":
        this.#closeStream(effect.streamId);
        break;
      case "advance-moves":
        if (this.#phase === "running") this.#mover?.advance(effect.moves);
        break;
      case "start-holders":
        if (this.#phase === "running") this.#holders?.start();
        break;
      case "create-volume":
      case "remove-volume":
      case "attach-volumes":
        void performVolumeEffect(this.#options, effect, this.#mover).then((input) =>
          this.#enqueueInput(input),
        );
        break;
      default:
        this.#runInBackground(effect.do, this.#performRepeatable(effect));
    }
  }

  #register(attempt: number): void {
    // A `resume` frame has no resources.
    if (this.#gpus?.isOutdated) this.#link.registerAgain();
    this.#gpus?.onRegistering();
    const clusterNetwork = this.#options.clusterNetwork?.register();
    const networkDigest = this.#options.clusterNetwork?.digest?.();
    const frame = {
      ...buildRegistration(this.#core, this.#options.version),
      ...(this.#options.backups && { takesBackups: true }),
      ...(this.#departure.hasBegun && { isLeaving: true }),
      ...(this.#mover && { movesVolumes: true }),
      ...(this.#holders && { takesRbd: true }),
      ...(networkDigest !== undefined && { networkDigest }),
    };
    this.#link.register(attempt, clusterNetwork === undefined ? frame : { ...frame, clusterNetwork });
  }

  /** Performs an effect whose failure is harmless, because it is repeated at the next agent start at the latest. */
  async #performRepeatable(
    effect: Extract<
      Effect,
      { do: "signal" | "resize" | "update-gpus" | "remove-container" | "remove-sandbox" }
    >,
  ): Promise<void> {
    const { runtime, sandboxes, networks, logs } = this.#options;
    if (effect.do === "signal") await runtime.signal(effect.id, effect.signal);
    else if (effect.do === "resize") await runtime.resize?.(effect.id, effect.pid, effect.limits);
    else if (effect.do === "update-gpus") await runtime.updateGpus?.(effect.spec, effect.pid);
    else if (effect.do === "remove-sandbox") await sandboxes.remove(effect.path);
    else {
      logs?.exited(effect.id);
      await runtime.remove(effect.id);
      if (effect.hasNetwork) await networks.leave(effect.id);
    }
  }

  #runInBackground(name: string, work: Promise<unknown>): void {
    const { logger } = this.#options;
    const job = work
      .then(() => undefined)
      .catch((error: unknown) => logger.warn("effect failed", { effect: name, error: errorMessage(error) }))
      .finally(() => this.#backgroundJobs.delete(job));
    this.#backgroundJobs.add(job);
  }

  #executorCall(call: ExecutorCall, stream: ExecutorStream | null): Promise<CallReply> {
    if (this.#phase !== "running") {
      return Promise.resolve({ status: 503, text: "Agent has not finished recovery" });
    }
    const requestId = this.#nextRequest++;
    if (stream !== null) this.#streams.set(stream.id, stream);
    return new Promise((resolve) => {
      this.#replies.set(requestId, (reply) => {
        if (reply.status !== 200 && stream !== null) this.#streams.delete(stream.id);
        resolve(reply);
      });
      this.#enqueueInput({ kind: "executor-call", requestId, call, streamId: stream?.id ?? null });
    });
  }

  #request(createInput: (requestId: number) => Input): Promise<CallReply> {
    if (this.#phase !== "running") {
      return Promise.resolve({ status: 503, text: "Agent has not finished recovery" });
    }
    const requestId = this.#nextRequest++;
    return new Promise((resolve) => {
      this.#replies.set(requestId, resolve);
      this.#enqueueInput(createInput(requestId));
    });
  }

  #reply(requestId: number, reply: CallReply): void {
    this.#replies.get(requestId)?.(reply);
    this.#replies.delete(requestId);
  }

  #onExecutorDisconnected(streamId: string): void {
    if (!this.#streams.delete(streamId)) return;
    this.#enqueueInput({ kind: "executor-disconnected", streamId });
  }

  #closeStream(streamId: string): void {
    const stream = this.#streams.get(streamId);
    this.#streams.delete(streamId);
    stream?.close();
  }

  #readClocks(): ClockReading {
    const { clock, steadyMs } = this.#options;
    const wallMs = clock.wallMs();
    return { wallMs, steadyMs: steadyMs?.() ?? wallMs, monotonicMs: clock.monotonicMs() };
  }
}
