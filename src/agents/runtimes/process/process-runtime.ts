// The runtime that runs containers as plain processes, with a session per task, cgroups where permitted, and a shim
// that outlives the agent. It does not isolate file systems or PIDs; the containerd runtime does.

import { ChildProcess } from "node:child_process";
import { mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { CGROUP_VARIABLE } from "../../../contract/executor-labels.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { asId, type ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import { assertHostPaths, assertUser } from "../../policy/host-checks.ts";
import {
  type ContainerExit,
  type ContainerLimits,
  type ContainerPresence,
  type ContainerSpec,
  type ContainerStarted,
  type ContainerStreams,
  type MemoryGuard,
  type NamespaceGroups,
  type Runtime,
  RuntimeFailure,
  type TerminalInput,
  type TerminalSize,
  type VolumeMount,
} from "../../runtime.ts";
import { sharesDescriptors, type UsePath, withSandbox } from "../../sandboxes/untrusted-path.ts";
import { loginVariables } from "../accounts.ts";
import { AgentCgroups } from "../cgroups/agent-cgroups.ts";
import { outOfMemoryKills, peakMemoryIn, removeEmptyCgroups } from "../cgroups/cgroups.ts";
import { createDelegation, type Delegation } from "../cgroups/delegation.ts";
import { outOfMemoryIn } from "../cgroups/oom-cause.ts";
import { containerStatistics } from "../cgroups/statistics.ts";
import { diskUsage, inodeUsage } from "../disk-usage.ts";
import { SETTLE_POLL_MS, SETTLE_ROUNDS, SHIM_RECOVERY_GRACE_MS } from "../limits.ts";
import {
  belongsToContainer,
  isAlive,
  ProcessTable,
  pidExists,
  readBootId,
  runningArguments,
} from "../proc.ts";
import { RetainedStreams } from "../retained-streams.ts";
import { SpawnThrottle } from "../spawn-throttle.ts";
import { createTerminalFiles, openTerminalInput, waitUntilFlushed } from "../terminals.ts";
import { assertEnoughGpus, assertValidSpec } from "../validate-spec.ts";
import { linkMounts, linkVolumes, prepareVolumes } from "../volumes.ts";
import { WAIT_STATUS_KILLED, waitStatusOfCode } from "../wait-status.ts";
import { type AttachedPipes, attachedStreams, attachPipes, resize } from "./attached-streams.ts";
import { Cleanups, saveCleanup } from "./cleanup.ts";
import { ExecCommands } from "./exec-commands.ts";
import {
  assertCommandRuns,
  createExecutorFiles,
  type ExecutorFilesOptions,
  executorVariables,
  removePrivateDir,
  updateCommand,
} from "./executor-files.ts";
import { type ExitWatch, type WatchedTask, watchExit } from "./exit-watch.ts";
import { findCommand } from "./find-command.ts";
import { networkPrefix } from "./network-prefix.ts";
import { waitUntilCopied } from "./output-pipes.ts";
import {
  EXEC_DIR,
  type LaunchRecord,
  openRecordStore,
  type RecordStore,
  type StartedRecord,
} from "./records.ts";
import { ResizeQueue } from "./resize-queue.ts";
import { ShimLauncher } from "./shim-launcher.ts";
import { startShim } from "./shim-process.ts";
import { type CommandOptions, type ShimOptions, shimScript } from "./shim-script.ts";
import { killTask, type TaskProcesses, terminateTask } from "./signal-processes.ts";
import { killStrayTasks, removeTaskCgroups } from "./task-cgroups.ts";
import { findIdentity, findTools, type Identity, rlimitPrefixOf, type Tools } from "./tools.ts";

export interface ProcessRuntimeOptions {
  /** Absolute path of the state directory. Must survive restarts and must not be shared with another agent. */
  readonly directory: string;
  /** The agent's cgroups, if it has several runtimes. */
  readonly cgroups?: AgentCgroups;
  readonly logger: Logger;
  readonly clock: Clock;
  /** If false, every task runs as the agent's user, like Mesos' `--no-switch_user`. Defaults to true. */
  readonly switchUser?: boolean;
  /** Without it, executors get neither the agent's `tepui` nor a private directory. */
  readonly executorFiles?: ExecutorFilesOptions;
}

/** Has no side effects until `start`. */
export function createProcessRuntime(options: ProcessRuntimeOptions): Runtime {
  return new ProcessRuntime(options);
}

interface Task {
  readonly launch: LaunchRecord;
  readonly started: StartedRecord;
}

type ExitStatus = Pick<ContainerExit, "waitStatus" | "isUnseen">;

interface RuntimeState {
  readonly tools: Tools;
  readonly records: RecordStore;
  readonly bootId: string;
  /** The command line arguments of running processes, read once to find shims by their script path. */
  shims: Promise<ReadonlySet<string>> | undefined;
  readonly handler: (exit: ContainerExit) => void;
  readonly execs: ExecCommands;
  readonly shimLauncher: ShimLauncher;
}

class ProcessRuntime implements Runtime {
  readonly name = "process";
  readonly statistics = containerStatistics();
  readonly #directory: string;
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #switchUser: boolean;
  readonly #cgroups: AgentCgroups;
  readonly #watches = new Map<ContainerId, ExitWatch>();
  /** The on-disk records of the watched tasks. */
  readonly #tasks = new Map<ContainerId, Task>();
  /** Tasks whose processes have all exited, with their remaining cgroups. */
  readonly #cleared = new Map<ContainerId, readonly string[]>();
  /** PIDs that /proc scans can skip: running commands and their shims. */
  readonly #skippablePids = new Set<number>();
  readonly #executorFiles: ExecutorFilesOptions | undefined;
  readonly #cleanups: Cleanups;
  readonly #resizes: ResizeQueue;
  readonly #streams: RetainedStreams;
  readonly #spawnThrottle = new SpawnThrottle();
  readonly #table = new ProcessTable((pid) => this.#skippablePids.has(pid));
  #state: RuntimeState | undefined;

  constructor(options: ProcessRuntimeOptions) {
    this.#directory = resolve(options.directory);
    this.#logger = options.logger;
    this.#clock = options.clock;
    this.#switchUser = options.switchUser ?? true;
    this.#executorFiles = options.executorFiles;
    this.#cleanups = new Cleanups(options.clock, options.logger);
    this.#resizes = new ResizeQueue(options.clock);
    this.#streams = new RetainedStreams(options.clock);
    this.#cgroups = options.cgroups ?? new AgentCgroups(this.#directory, options.logger);
  }

  async start(handler: (exit: ContainerExit) => void): Promise<void> {
    if (process.platform !== "linux") {
      throw new RuntimeFailure(
        "unavailable",
        `the process runtime requires Linux, but the platform is ${process.platform}`,
      );
    }
    const tools = await findTools();
    const records = await openRecordStore(this.#directory);
    await this.#cgroups.start();
    try {
      if (this.#executorFiles !== undefined) updateCommand(this.#executorFiles);
    } catch (error) {
      this.#logger.warn("runtime.executor-command-not-updated", { error });
    }
    const execs = new ExecCommands({
      dir: join(this.#directory, EXEC_DIR),
      env: tools.env,
      clock: this.#clock,
      logger: this.#logger,
      onExit: handler,
    });
    await execs.start();
    const onExit = (id: string) => this.#watches.get(asId<ContainerId>(id))?.inspect();
    const shimLauncher = new ShimLauncher({ ...tools, clock: this.#clock, onExit });
    const bootId = await readBootId();
    this.#state = {
      tools,
      records,
      bootId,
      handler,
      execs,
      shimLauncher,
      shims: undefined,
    };
  }

  async launch(spec: ContainerSpec): Promise<ContainerStarted> {
    const state = this.#started();
    assertValidSpec(spec);
    if (spec.image !== undefined) {
      throw new RuntimeFailure(
        "launch-failed",
        "a task with an image needs an agent with --runtime containerd",
      );
    }
    if (spec.policy?.boundUser !== undefined && !this.#switchUser)
      throw new Error(`This agent does not switch users, so it cannot run a task as ${spec.user}`);
    const identity = await this.#identityFor(spec.user);
    assertUser(spec.policy, identity?.account ?? agentIds(), false);
    await assertHostPaths(spec.policy);
    const program = await findCommand(spec, identity);
    const network = spec.joined === undefined ? undefined : await networkPrefix(spec.joined);
    if (spec.inside !== undefined && spec.io === undefined) {
      const cgroups = await this.#parentCgroups(spec.inside, state);
      const command = this.#command(spec, state, program, identity, network);
      return await withWorkingDir(spec, (sandbox) =>
        state.execs.launch(spec.id, { ...command, cgroups, sandbox }),
      );
    }
    const delegation =
      spec.limits.delegates && (await withLimits(async () => this.#cgroups.delegation(spec.id)));
    const cgroups = delegation?.cgroups.map(({ dir }) => dir) ?? (await this.#cgroupsOf(spec, state));
    const leaves = delegation === undefined ? {} : { leaves: delegation.leaves };
    const inside = spec.inside === undefined ? {} : ({ inside: true } as const);
    const launch: LaunchRecord = { version: 1, bootId: state.bootId, cgroups, ...leaves, ...inside };
    const withVariables = { ...spec, environment: this.#environmentOf(spec, delegation) };
    const command = this.#command(withVariables, state, program, identity, network);
    const dir = state.records.dirOf(spec.id);
    const pipesOutput = spec.terminal === undefined && spec.io?.terminal == null;
    const shim: ShimOptions = {
      id: spec.id,
      dir,
      cgroups: ownCgroups(launch),
      pipesOutput,
      sandboxOwner: sandboxOwnerOf(spec, identity),
      ...command,
    };
    const needsScript =
      state.tools.perl === undefined || spec.terminal !== undefined || spec.io !== undefined;
    if (!(await state.records.create(spec.id, launch, needsScript ? shimScript(shim) : undefined))) {
      throw new RuntimeFailure("launch-failed", `container ${spec.id} already exists`);
    }
    try {
      await this.#createCgroups(spec, cgroups);
      if (delegation !== undefined)
        await withLimits(async () => createDelegation(delegation, identity?.account));
      await this.#linkVolumes(spec, identity);
      await linkMounts(spec, identity?.account);
      await this.#prepareExecutor(spec, dir, command);
      return await withWorkingDir(spec, (sandbox) => this.#run({ ...spec, sandbox }, state, launch, shim));
    } catch (error) {
      await this.remove(spec.id);
      throw error;
    }
  }

  #environmentOf(
    { id, executor, environment }: ContainerSpec,
    delegation: Delegation | undefined,
  ): ContainerSpec["environment"] {
    if (executor === undefined) return environment;
    return {
      ...(this.#executorFiles === undefined ? {} : executorVariables(this.#executorFiles, id)),
      ...(delegation === undefined ? {} : { [CGROUP_VARIABLE]: delegation.path }),
      ...environment,
    };
  }

  /** The cleanup command uses the host network, because the executor's own does not survive a reboot. */
  async #prepareExecutor(
    { id, executor, sandbox, argv }: ContainerSpec,
    dir: string,
    command: CommandOptions,
  ): Promise<void> {
    if (executor === undefined) return;
    if (this.#executorFiles !== undefined) {
      createExecutorFiles(this.#executorFiles, id, command.runAs?.account);
      await assertCommandRuns(this.#executorFiles, argv);
    }
    const { network: _network, terminal: _terminal, ...options } = command;
    if (executor.cleanupCommand !== undefined)
      await saveCleanup(dir, executor.cleanupCommand, sandbox, options);
  }

  /** Links the pod's volumes into its sandbox, as for tasks. */
  async preparePod(spec: ContainerSpec): Promise<void> {
    assertEnoughGpus(spec);
    await assertHostPaths(spec.policy);
    const { records, bootId } = this.#started();
    // Create the record first, so that orphan cleanup can find the pod's resources.
    await records.create(spec.id, { version: 1, bootId, cgroups: this.#cgroups.podDirs(spec.id) });
    await withLimits(() => this.#cgroups.createPod(spec.id, spec.limits));
    const identity = await this.#identityFor(spec.user);
    await this.#linkVolumes(spec, identity);
    await linkMounts(spec, identity?.account);
  }

  #identityFor(user: string | undefined): Promise<Identity | undefined> {
    return findIdentity(this.#switchUser ? user : undefined, this.#started().tools);
  }

  async attach(spec: ContainerSpec, volumes: readonly VolumeMount[]): Promise<void> {
    const identity = await this.#identityFor(spec.user);
    await this.#linkVolumes({ ...spec, volumes }, identity);
  }

  /** Volumes are symlinks, so read-only mode cannot be enforced. */
  async #linkVolumes({ id, sandbox, volumes }: ContainerSpec, identity: Identity | undefined): Promise<void> {
    await linkVolumes(sandbox, await prepareVolumes(volumes, identity?.account), identity?.account);
    if (volumes?.some(({ readOnly }) => readOnly) === true) {
      this.#logger.warn("runtime.read-only-not-enforced", { id });
    }
  }

  async recover(id: ContainerId, inside?: ContainerId): Promise<ContainerStarted | "gone"> {
    const state = this.#started();
    const task = await this.#findTask(id, state);
    if (task === undefined || inside !== undefined) {
      await this.remove(id);
      return "gone";
    }
    if (!this.#watches.has(id)) this.#watch(id, task, state, null);
    return { id, pid: task.started.command.pid };
  }

  async inspect(id: ContainerId, pid: number): Promise<ContainerPresence> {
    const state = this.#started();
    const task = await readTask(id, state);
    if (task === undefined) return (await belongsToContainer(pid, id)) ? "elsewhere" : "ended";
    if ((await state.records.readExit(id)) !== undefined) return "ended";
    return (await isRunning(task, state)) ? "running" : "ended";
  }

  streams(id: ContainerId): ContainerStreams | undefined {
    return this.#streams.get(id);
  }

  terminalInput(id: ContainerId, pid: number): TerminalInput | undefined {
    const stdin = openTerminalInput(this.#started().records.dirOf(id));
    return stdin && { stdin, resize: (size) => resize(pid, size) };
  }

  async signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const state = this.#started();
    if (state.execs.has(id)) return await state.execs.signal(id, signal);
    const task = this.#tasks.get(id) ?? (await readTask(id, state));
    if (task === undefined || task.launch.bootId !== state.bootId) return;
    this.#includeInScans(task);
    if (signal === "SIGTERM") await terminateTask(this.#processesOf(task));
    else await this.#kill(id, this.#processesOf(task));
  }

  get memoryGuard(): MemoryGuard {
    return this.#cgroups;
  }

  get namespaceGroups(): NamespaceGroups {
    return this.#cgroups.namespaces;
  }

  resize(id: ContainerId, pid: number, limits: ContainerLimits): Promise<void> {
    return this.#resizes.add(id, () => this.#cgroups.resize(id, pid, limits));
  }

  oomKills(id: ContainerId): number {
    const task = this.#tasks.get(id);
    return task === undefined ? 0 : outOfMemoryKills(ownCgroups(task.launch));
  }

  async diskUsage({ sandbox }: ContainerSpec, part?: "layer"): Promise<number> {
    return part === "layer" ? 0 : await diskUsage(sandbox);
  }

  inodeUsage({ sandbox }: ContainerSpec): Promise<number> {
    return inodeUsage(sandbox);
  }

  async remove(id: ContainerId): Promise<void> {
    const state = this.#started();
    if (state.execs.has(id)) return await state.execs.remove(id);
    this.#watches.get(id)?.stop();
    this.#watches.delete(id);
    this.#streams.release(id);
    this.#resizes.cancel(id);
    const known = this.#tasks.get(id);
    this.#tasks.delete(id);
    const cgroups = this.#cleared.get(id) ?? (await this.#clear(id, known, state));
    this.#cleared.delete(id);
    await this.#cleanups.run(state.records.dirOf(id), state.bootId);
    if (cgroups.length > 0) await removeTaskCgroups(cgroups, this.#clock, this.#logger);
    if (this.#executorFiles !== undefined) await removePrivateDir(this.#executorFiles, id);
    await state.records.remove(id);
  }

  /**
   * Kills the task's remaining processes, if it was started.
   * @returns its cgroups
   */
  async #clear(id: ContainerId, known: Task | undefined, state: RuntimeState): Promise<readonly string[]> {
    const launch = known?.launch ?? (await state.records.readLaunch(id));
    if (launch?.bootId !== state.bootId) return [];
    const started = known?.started ?? (await state.records.readStarted(id));
    if (started === undefined) return launch.cgroups;
    await this.#killAndWait(id, { launch, started });
    await this.#waitUntilCopied(id, started, state);
    return launch.cgroups;
  }

  async list(): Promise<readonly ContainerId[]> {
    return await this.#started().records.list();
  }

  killStrays(isKnown: (id: ContainerId) => boolean): Promise<readonly ContainerId[]> {
    return killStrayTasks(this.#cgroups, isKnown, this.#clock, this.#logger);
  }

  async stop(): Promise<void> {
    const state = this.#state;
    this.#state = undefined;
    this.#resizes.stop();
    state?.execs.stop();
    state?.shimLauncher.stop();
    for (const watch of this.#watches.values()) watch.stop();
    this.#watches.clear();
    this.#tasks.clear();
    this.#skippablePids.clear();
    await this.#cgroups.stop();
  }

  #started(): RuntimeState {
    if (this.#state === undefined)
      throw new RuntimeFailure("unavailable", "the process runtime is not started");
    return this.#state;
  }

  /** The cgroups of a nested container are children of its parent's. */
  async #cgroupsOf(spec: ContainerSpec, state: RuntimeState): Promise<readonly string[]> {
    const { id, inside } = spec;
    if (inside === undefined) return this.#cgroups.taskDirs(id, spec.group);
    return (await this.#parentCgroups(inside, state)).map((dir) => join(dir, id));
  }

  async #parentCgroups(inside: ContainerId, { records }: RuntimeState): Promise<readonly string[]> {
    const launch = this.#tasks.get(inside)?.launch ?? (await records.readLaunch(inside));
    if (launch === undefined) throw new RuntimeFailure("launch-failed", `container ${inside} does not exist`);
    return ownCgroups(launch);
  }

  async #createCgroups(spec: ContainerSpec, cgroups: readonly string[]): Promise<void> {
    await withLimits(async () => {
      if (spec.inside !== undefined) {
        // No separate limits: usage is charged to the parent's cgroups.
        for (const dir of cgroups) await mkdir(dir);
        return;
      }
      await this.#cgroups.createTask(spec.id, spec.group, spec.limits);
    });
  }

  #command(
    spec: ContainerSpec,
    state: RuntimeState,
    program: string,
    identity: Identity | undefined,
    network: readonly string[] | undefined,
  ): CommandOptions {
    return {
      setsid: state.tools.setsid,
      oomScoreAdj: this.#cgroups.oomScoreAdj(spec),
      rlimitPrefix: rlimitPrefixOf(spec.linux ?? {}, state.tools),
      env: state.tools.env,
      ...(network === undefined ? {} : { network }),
      ...(identity === undefined ? {} : { runAs: identity }),
      ...(spec.policy?.boundUser !== undefined && { noNewPrivileges: true }),
      environment: { ...loginVariables(identity?.account.login), ...spec.environment },
      argv: [program, ...spec.argv.slice(1)],
      ...terminalOf(spec),
    };
  }

  async #run(
    spec: ContainerSpec,
    state: RuntimeState,
    launch: LaunchRecord,
    shim: ShimOptions,
  ): Promise<ContainerStarted> {
    const attached: { pipes?: AttachedPipes } = {};
    const onSpawned = (child: ChildProcess): void => {
      attached.pipes = attachPipes(child);
    };
    const child = await startShim(
      {
        shim,
        script: scriptOf(spec.id, state),
        sandbox: spec.sandbox,
        owner: shim.runAs?.account,
        ...(spec.terminal === undefined
          ? {}
          : { terminal: await createTerminalFiles(state.records.dirOf(spec.id)) }),
        ...(spec.io === undefined ? {} : { io: { terminal: spec.io.terminal, onSpawned } }),
      },
      { clock: this.#clock, spawnThrottle: this.#spawnThrottle, shimLauncher: state.shimLauncher },
    );
    const started = await state.records.readStarted(spec.id);
    if (started === undefined)
      throw new RuntimeFailure("launch-failed", "the task's shim did not write its start record");
    if (attached.pipes !== undefined) {
      const hasTerminal = spec.io?.terminal != null;
      this.#streams.add(spec.id, attachedStreams(attached.pipes, started.command.pid, hasTerminal));
    }
    this.#watch(spec.id, { launch, started }, state, child ?? state.shimLauncher);
    return { id: spec.id, pid: started.command.pid };
  }

  /**
   * @param exitSource reports the exit: the shim if it is a child of the agent, or the launcher that started it; null
   * after recovery
   */
  #watch(
    id: ContainerId,
    task: Task,
    state: RuntimeState,
    exitSource: ChildProcess | ShimLauncher | null,
  ): void {
    this.#tasks.set(id, task);
    const watched: WatchedTask = {
      dir: exitSource instanceof ShimLauncher ? null : state.records.dirOf(id),
      inspect: async () => {
        const status = await this.#inspectTask(id, task, state);
        if (typeof status === "object") await this.#report(id, task, state, status);
        return typeof status === "object" ? "ended" : status;
      },
      hasShim: exitSource instanceof ChildProcess ? null : () => pidExists(task.started.shim.pid),
      onError: (error) => this.#logger.error("runtime.watch-failed", { id, error }),
    };
    // Deferred, so that the caller sees the start before the handler gets the exit.
    this.#clock.after(0, () => {
      if (this.#state !== state || this.#watches.get(id) !== placeholder) return;
      const watch = watchExit(watched, this.#clock);
      this.#watches.set(id, watch);
      if (exitSource instanceof ChildProcess) exitSource.once("exit", () => watch.inspect());
    });
    const placeholder: ExitWatch = { inspect: () => undefined, stop: () => undefined };
    this.#watches.set(id, placeholder);
  }

  async #report(id: ContainerId, task: Task, state: RuntimeState, exit: ExitStatus): Promise<void> {
    const outOfMemory = this.#cgroups.namespaces.outOfMemory(id) || outOfMemoryIn(ownCgroups(task.launch));
    const peak = peakMemoryIn(task.launch.cgroups);
    // After a reboot, or on another host, the recorded PIDs belong to other processes.
    if (task.launch.bootId === state.bootId) {
      // Keep the cgroups until the exit is checkpointed, so that a restarted agent can still detect the OOM kill.
      const cgroups = outOfMemory ? task.launch.cgroups : removeEmptyCgroups(task.launch.cgroups);
      await this.#kill(id, { ...this.#processesOf(task), cgroups });
      await this.#waitUntilCopied(id, task.started, state);
      if (this.#tasks.has(id)) this.#cleared.set(id, cgroups);
    }
    await this.#cleanups.run(state.records.dirOf(id), state.bootId);
    await waitUntilFlushed(state.records.dirOf(id), this.#clock);
    if (this.#state === state && this.#watches.has(id)) state.handler({ id, ...exit, outOfMemory, ...peak });
  }

  #waitUntilCopied(id: ContainerId, { shim }: StartedRecord, { records }: RuntimeState): Promise<void> {
    const copiers = () => this.#table.sessionMembers(shim.pid, shim.startTicks);
    return waitUntilCopied(records.dirOf(id), copiers, this.#clock);
  }

  async #inspectTask(
    id: ContainerId,
    task: Task,
    state: RuntimeState,
  ): Promise<ExitStatus | "with-shim" | "without-shim"> {
    const { started, launch } = task;
    const isSameBoot = launch.bootId === state.bootId;
    const code = await state.records.readExit(id);
    if (code === undefined && isSameBoot && (await isAlive(started.shim))) {
      this.#skippablePids.add(started.shim.pid).add(started.command.pid);
      return "with-shim";
    }
    this.#includeInScans(task);
    if (code === undefined && isSameBoot && (await isAlive(started.command))) return "without-shim";
    // An exited shim has written an exit code, unless it was killed.
    const last = code ?? (await state.records.readExit(id));
    if (last !== undefined) return { waitStatus: waitStatusOfCode(last) };
    this.#logger.warn("runtime.exit-status-unknown", { id, rebooted: !isSameBoot });
    return { waitStatus: WAIT_STATUS_KILLED, isUnseen: true };
  }

  #includeInScans({ started }: Task): void {
    this.#skippablePids.delete(started.shim.pid);
    this.#skippablePids.delete(started.command.pid);
  }

  /** Skips the /proc scan for nested commands, because checks can run by the hundreds. */
  #processesOf({ started, launch }: Task): TaskProcesses {
    const { cgroups, inside } = launch;
    const table = inside === true && cgroups.length > 0 ? null : this.#table;
    return { command: started.command, cgroups, table };
  }

  async #kill(id: ContainerId, processes: TaskProcesses): Promise<void> {
    if (!(await killTask(processes, this.#clock))) this.#logger.error("runtime.kill-failed", { id });
  }

  /** Kills a task's remaining processes and waits for its shim, which could otherwise still write to the directory. */
  async #killAndWait(id: ContainerId, task: Task): Promise<void> {
    this.#includeInScans(task);
    await this.#kill(id, this.#processesOf(task));
    for (let round = 0; round < SETTLE_ROUNDS && (await isAlive(task.started.shim)); round++) {
      await delay(this.#clock, SETTLE_POLL_MS);
    }
  }

  /** Waits briefly for the shim's start record, in case the agent crashed right after spawning the shim. */
  async #findTask(id: ContainerId, state: RuntimeState): Promise<Task | undefined> {
    for (let waited = 0; ; waited += SETTLE_POLL_MS) {
      const task = await readTask(id, state);
      if (task !== undefined || waited >= SHIM_RECOVERY_GRACE_MS) return task;
      state.shims ??= runningArguments();
      if (!(await state.shims).has(scriptOf(id, state))) return undefined;
      await delay(this.#clock, SETTLE_POLL_MS);
    }
  }
}

/** Excludes a delegated cgroup, whose processes and OOM kills are not the command's own. */
function ownCgroups({ cgroups, leaves = cgroups }: LaunchRecord): readonly string[] {
  return leaves;
}

async function withLimits<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const text = `cannot set limits: ${(error as Error).message}`;
    throw new RuntimeFailure("launch-failed", text, { cause: error });
  }
}

function withWorkingDir<T>({ sandbox }: ContainerSpec, use: UsePath<T>): Promise<T> {
  return sharesDescriptors() ? withSandbox(sandbox, use) : use(sandbox);
}

/** Other users own their sandboxes from the start. */
function sandboxOwnerOf({ policy, inside }: ContainerSpec, identity: Identity | undefined) {
  return policy?.boundUser !== undefined && inside === undefined ? identity?.account : undefined;
}

function terminalOf({ terminal, io }: ContainerSpec): { readonly terminal?: TerminalSize } {
  const size = terminal ?? io?.terminal ?? null;
  return size === null ? {} : { terminal: size };
}

function scriptOf(id: ContainerId, { records }: RuntimeState): string {
  return `${records.dirOf(id)}/run.sh`;
}

async function readTask(id: ContainerId, state: RuntimeState): Promise<Task | undefined> {
  const launch = await state.records.readLaunch(id);
  const started = await state.records.readStarted(id);
  return launch === undefined || started === undefined ? undefined : { launch, started };
}

/** Whether the task's shim or command is still running. */
async function isRunning({ launch, started }: Task, { bootId }: RuntimeState): Promise<boolean> {
  return launch.bootId === bootId && ((await isAlive(started.shim)) || (await isAlive(started.command)));
}

function agentIds(): { readonly uid: number; readonly gid: number } {
  return { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
}
