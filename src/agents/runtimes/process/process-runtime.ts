// The runtime that runs containers as plain processes, with a session per task, cgroups where permitted, and a shim
// that outlives the agent. It does not isolate file systems or PIDs; the containerd runtime does.
import { ChildProcess } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { asId, type ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Tracer } from "../../../kernel/ports.ts";
import {
  type ContainerExit,
  type ContainerKeyboard,
  type ContainerSight,
  type ContainerSpec,
  type ContainerStarted,
  type ContainerStreams,
  type Runtime,
  RuntimeFailure,
  type TerminalSize,
  type VolumeMount,
} from "../../runtime.ts";
import type { Hierarchy } from "../cgroup-mounts.ts";
import {
  cgroupFolders,
  createCgroups,
  outOfMemoryKills,
  prepareParent,
  removeEmptyParents,
  removeIdleCgroups,
} from "../cgroups.ts";
import { checkGpus, checkSpec } from "../check-spec.ts";
import { diskUsage } from "../disk-usage.ts";
import { KeptStreams } from "../kept-streams.ts";
import { SETTLE_POLL_MS, SETTLE_ROUNDS, SHIM_RECOVERY_GRACE_MS } from "../limits.ts";
import { pause } from "../pause.ts";
import { createPodCgroup, podCgroup, podFolders } from "../pod-cgroups.ts";
import { isAlive, isOfContainer, isTaken, ProcessTable, readBootId, runningWords } from "../proc.ts";
import { findProgram } from "../programs.ts";
import { resizeContainer } from "../resize.ts";
import { containerStatistics } from "../statistics.ts";
import { makeTerminalFiles, openKeyboard, untilShown } from "../terminals.ts";
import { Turnstile } from "../turnstile.ts";
import { linkMounts, linkVolumes, prepareVolumes } from "../volumes.ts";
import { WAIT_STATUS_KILLED, waitStatusOfCode } from "../wait-status.ts";
import {
  type Bookkeeping,
  INSIDE,
  type LaunchRecord,
  openBookkeeping,
  type StartedRecord,
} from "./bookkeeping.ts";
import { askToEnd, killTask, type TaskProcesses } from "./end-processes.ts";
import { type ExitWatch, type Watched, watchExit } from "./exit-watch.ts";
import { type HeldPipes, heldStreams, holdPipes, resize } from "./held-streams.ts";
import { InsideCommands } from "./inside-commands.ts";
import { networkWords } from "./network-words.ts";
import { startShim } from "./shim-process.ts";
import { type CommandOptions, shimScript } from "./shim-script.ts";
import { Starter } from "./starter.ts";
import { removeTaskCgroups, usableHierarchies } from "./task-cgroups.ts";
import { findIdentity, findTools, type Identity, limiterOf, type Tools } from "./tools.ts";

export interface ProcessRuntimeOptions {
  /** Absolute path of the state directory. Must survive restarts and must not be shared with another agent. */
  readonly directory: string;
  readonly tracer: Tracer;
  readonly clock: Clock;
  /** If false, every task runs as the agent's user, like Mesos' `--no-switch_user`. Defaults to true. */
  readonly switchUser?: boolean;
}

/** Has no side effects until `start`. */
export function createProcessRuntime(options: ProcessRuntimeOptions): Runtime {
  return new ProcessRuntime(options);
}

interface Task {
  readonly launch: LaunchRecord;
  readonly started: StartedRecord;
}

type End = Pick<ContainerExit, "waitStatus" | "isUnseen">;

interface Machine {
  readonly tools: Tools;
  readonly books: Bookkeeping;
  readonly bootId: string;
  readonly hierarchies: readonly Hierarchy[];
  /** The command line arguments of running processes, read once to find shims by their script path. */
  shims: Promise<ReadonlySet<string>> | undefined;
  readonly handler: (exit: ContainerExit) => void;
  readonly inside: InsideCommands;
  readonly starter: Starter;
}

class ProcessRuntime implements Runtime {
  readonly name = "process";
  readonly statistics = containerStatistics();
  readonly resize = resizeContainer;
  readonly #directory: string;
  readonly #tracer: Tracer;
  readonly #clock: Clock;
  readonly #switchUser: boolean;
  /** Relative to the hierarchy root; one per agent on the host. */
  readonly #cgroupParent: string;
  readonly #watches = new Map<ContainerId, ExitWatch>();
  /** The on-disk records of the watched tasks. */
  readonly #tasks = new Map<ContainerId, Task>();
  /** Tasks whose processes have all exited, with their remaining cgroups. */
  readonly #cleared = new Map<ContainerId, readonly string[]>();
  /** PIDs that /proc scans can skip: running commands and their shims. */
  readonly #quiet = new Set<number>();
  readonly #streams: KeptStreams;
  readonly #turnstile = new Turnstile();
  readonly #table = new ProcessTable((pid) => this.#quiet.has(pid));
  #machine: Machine | undefined;

  constructor(options: ProcessRuntimeOptions) {
    this.#directory = resolve(options.directory);
    this.#tracer = options.tracer;
    this.#clock = options.clock;
    this.#switchUser = options.switchUser ?? true;
    this.#streams = new KeptStreams(options.clock);
    const key = createHash("sha256").update(this.#directory).digest("hex").slice(0, 12);
    this.#cgroupParent = `tepui/${key}`;
  }

  async start(handler: (exit: ContainerExit) => void): Promise<void> {
    if (process.platform !== "linux") {
      throw new RuntimeFailure(
        "unavailable",
        `the process runtime requires Linux, but the platform is ${process.platform}`,
      );
    }
    const tools = await findTools();
    const books = await openBookkeeping(this.#directory);
    const inside = new InsideCommands({
      folder: join(this.#directory, INSIDE),
      env: tools.env,
      clock: this.#clock,
      tracer: this.#tracer,
      onExit: handler,
    });
    await inside.start();
    const onEnded = (id: string) => this.#watches.get(asId<ContainerId>(id))?.look();
    const starter = new Starter({ setsid: tools.setsid, clock: this.#clock, onEnded });
    const bootId = await readBootId();
    this.#machine = {
      tools,
      books,
      bootId,
      handler,
      inside,
      starter,
      shims: undefined,
      hierarchies: await usableHierarchies(this.#cgroupParent, this.#tracer),
    };
  }

  async launch(spec: ContainerSpec): Promise<ContainerStarted> {
    const machine = this.#started();
    checkSpec(spec);
    if (spec.image !== undefined) {
      throw new RuntimeFailure(
        "launch-failed",
        "a task with an image needs an agent with --runtime containerd",
      );
    }
    const identity = await this.#identityFor(spec.user);
    const program = await findCommand(spec, identity);
    const network = spec.joined === undefined ? undefined : await networkWords(spec.joined);
    if (spec.inside !== undefined && spec.io === undefined) {
      const cgroups = await this.#cgroupsAround(spec.inside, machine);
      const command = this.#command(spec, machine, program, identity, network);
      return await machine.inside.launch(spec.id, { ...command, cgroups, sandbox: spec.sandbox });
    }
    const cgroups = await this.#cgroupsOf(spec, machine);
    const inside = spec.inside === undefined ? {} : ({ inside: true } as const);
    const launch: LaunchRecord = { version: 1, bootId: machine.bootId, cgroups, ...inside };
    const script = this.#script(spec, machine, cgroups, program, identity, network);
    if (!(await machine.books.create(spec.id, launch, script))) {
      throw new RuntimeFailure("launch-failed", `container ${spec.id} already exists`);
    }
    try {
      await this.#createCgroups(spec, cgroups, machine);
      await this.#showVolumes(spec, identity);
      await linkMounts(spec, identity?.account);
      return await this.#run(spec, machine, launch, identity);
    } catch (error) {
      await this.remove(spec.id);
      throw error;
    }
  }

  /** Links the pod's volumes into its sandbox, as for tasks. */
  async preparePod(spec: ContainerSpec): Promise<void> {
    checkGpus(spec);
    const { books, bootId, hierarchies } = this.#started();
    // Create the record first, so that orphan cleanup can find the pod's resources.
    await books.create(spec.id, { version: 1, bootId, cgroups: await podFolders(spec.id) }, "");
    await withLimits(() => createPodCgroup(hierarchies, spec.id, spec.limits));
    const identity = await this.#identityFor(spec.user);
    await this.#showVolumes(spec, identity);
    await linkMounts(spec, identity?.account);
  }

  #identityFor(user: string | undefined): Promise<Identity | undefined> {
    return findIdentity(this.#switchUser ? user : undefined, this.#started().tools);
  }

  async attach(spec: ContainerSpec, volumes: readonly VolumeMount[]): Promise<void> {
    const identity = await this.#identityFor(spec.user);
    await this.#showVolumes({ ...spec, volumes }, identity);
  }

  /** Volumes are symlinks, so read-only mode cannot be enforced. */
  async #showVolumes({ id, sandbox, volumes }: ContainerSpec, identity: Identity | undefined): Promise<void> {
    await prepareVolumes(volumes, identity?.account);
    await linkVolumes(sandbox, volumes, identity?.account);
    if (volumes?.some(({ readOnly }) => readOnly) === true) {
      this.#tracer.warn("runtime.read-only-volume-may-be-written", { id });
    }
  }

  async recover(id: ContainerId, inside?: ContainerId): Promise<ContainerStarted | "gone"> {
    const machine = this.#started();
    const task = await this.#findTask(id, machine);
    if (task === undefined || inside !== undefined) {
      await this.remove(id);
      return "gone";
    }
    if (!this.#watches.has(id)) this.#watch(id, task, machine, null);
    return { id, pid: task.started.command.pid };
  }

  async look(id: ContainerId, pid: number): Promise<ContainerSight> {
    const machine = this.#started();
    const task = await readTask(id, machine);
    if (task === undefined) return (await isOfContainer(pid, id)) ? "elsewhere" : "ended";
    if ((await machine.books.readExit(id)) !== undefined) return "ended";
    return (await isRunning(task, machine)) ? "running" : "ended";
  }

  streams(id: ContainerId): ContainerStreams | undefined {
    return this.#streams.get(id);
  }

  keyboard(id: ContainerId, pid: number): ContainerKeyboard | undefined {
    const keys = openKeyboard(this.#started().books.folderOf(id));
    return keys && { keys, resize: (size) => resize(pid, size) };
  }

  async signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const machine = this.#started();
    if (machine.inside.has(id)) return await machine.inside.signal(id, signal);
    const task = this.#tasks.get(id) ?? (await readTask(id, machine));
    if (task === undefined || task.launch.bootId !== machine.bootId) return;
    this.#disturb(task);
    if (signal === "SIGTERM") await askToEnd(this.#processesOf(task));
    else await this.#kill(id, this.#processesOf(task));
  }

  diskUsage({ sandbox }: ContainerSpec): Promise<number> {
    return diskUsage(sandbox);
  }

  async remove(id: ContainerId): Promise<void> {
    const machine = this.#started();
    if (machine.inside.has(id)) return await machine.inside.remove(id);
    this.#watches.get(id)?.stop();
    this.#watches.delete(id);
    this.#streams.release(id);
    const known = this.#tasks.get(id);
    this.#tasks.delete(id);
    const cgroups = this.#cleared.get(id) ?? (await this.#clear(id, known, machine));
    this.#cleared.delete(id);
    if (cgroups.length > 0) await removeTaskCgroups(cgroups, this.#clock, this.#tracer);
    await machine.books.remove(id);
  }

  /**
   * Kills the task's remaining processes, if it was started.
   * @returns its cgroups
   */
  async #clear(id: ContainerId, known: Task | undefined, machine: Machine): Promise<readonly string[]> {
    const launch = known?.launch ?? (await machine.books.readLaunch(id));
    if (launch?.bootId !== machine.bootId) return [];
    const started = known?.started ?? (await machine.books.readStarted(id));
    if (started !== undefined) await this.#settle(id, { launch, started });
    return launch.cgroups;
  }

  async list(): Promise<readonly ContainerId[]> {
    return await this.#started().books.list();
  }

  async stop(): Promise<void> {
    const machine = this.#machine;
    this.#machine = undefined;
    machine?.inside.stop();
    machine?.starter.stop();
    for (const watch of this.#watches.values()) watch.stop();
    this.#watches.clear();
    this.#tasks.clear();
    this.#quiet.clear();
    if (machine !== undefined) await removeEmptyParents(this.#cgroupParent);
  }

  #started(): Machine {
    if (this.#machine === undefined)
      throw new RuntimeFailure("unavailable", "the process runtime is not started");
    return this.#machine;
  }

  #cgroupPath({ id, group }: ContainerSpec): string {
    return `${group === undefined ? this.#cgroupParent : podCgroup(group)}/${id}`;
  }

  /** The cgroups of a nested container are children of its parent's. */
  async #cgroupsOf(spec: ContainerSpec, machine: Machine): Promise<readonly string[]> {
    const { id, inside } = spec;
    if (inside === undefined) return cgroupFolders(machine.hierarchies, this.#cgroupPath(spec));
    return (await this.#cgroupsAround(inside, machine)).map((folder) => join(folder, id));
  }

  async #cgroupsAround(inside: ContainerId, { books }: Machine): Promise<readonly string[]> {
    const launch = this.#tasks.get(inside)?.launch ?? (await books.readLaunch(inside));
    const around = launch?.cgroups;
    if (around === undefined) throw new RuntimeFailure("launch-failed", `container ${inside} does not exist`);
    return around;
  }

  async #createCgroups(spec: ContainerSpec, cgroups: readonly string[], machine: Machine): Promise<void> {
    await withLimits(async () => {
      if (spec.inside !== undefined) {
        // No separate limits: usage is charged to the parent's cgroups.
        for (const folder of cgroups) await mkdir(folder);
        return;
      }
      for (const hierarchy of machine.hierarchies) await prepareParent(hierarchy, this.#cgroupParent);
      await createCgroups(machine.hierarchies, this.#cgroupPath(spec), spec.limits);
    });
  }

  #script(
    spec: ContainerSpec,
    machine: Machine,
    cgroups: readonly string[],
    program: string,
    identity: Identity | undefined,
    network: readonly string[] | undefined,
  ): string {
    const folder = machine.books.folderOf(spec.id);
    return shimScript({
      id: spec.id,
      folder,
      cgroups,
      ...this.#command(spec, machine, program, identity, network),
    });
  }

  #command(
    spec: ContainerSpec,
    machine: Machine,
    program: string,
    identity: Identity | undefined,
    network: readonly string[] | undefined,
  ): CommandOptions {
    return {
      setsid: machine.tools.setsid,
      limiter: limiterOf(spec.linux ?? {}, machine.tools),
      env: machine.tools.env,
      ...(network === undefined ? {} : { network }),
      ...(identity === undefined ? {} : { become: identity }),
      environment: spec.environment,
      argv: [program, ...spec.argv.slice(1)],
      ...terminalOf(spec),
    };
  }

  async #run(
    spec: ContainerSpec,
    machine: Machine,
    launch: LaunchRecord,
    identity: Identity | undefined,
  ): Promise<ContainerStarted> {
    const held: { pipes?: HeldPipes } = {};
    const onSpawned = (child: ChildProcess): void => {
      held.pipes = holdPipes(child);
    };
    const shim = await startShim(
      {
        id: spec.id,
        script: scriptOf(spec.id, machine),
        sandbox: spec.sandbox,
        owner: identity?.account,
        ...(spec.terminal === undefined
          ? {}
          : { terminal: await makeTerminalFiles(machine.books.folderOf(spec.id)) }),
        ...(spec.io === undefined ? {} : { io: { terminal: spec.io.terminal, onSpawned } }),
      },
      { clock: this.#clock, turnstile: this.#turnstile, starter: machine.starter },
    );
    const started = await machine.books.readStarted(spec.id);
    if (started === undefined)
      throw new RuntimeFailure("launch-failed", "the task's shim did not write its start record");
    if (held.pipes !== undefined) {
      const hasTerminal = spec.io?.terminal != null;
      this.#streams.add(spec.id, heldStreams(held.pipes, started.command.pid, hasTerminal));
    }
    this.#watch(spec.id, { launch, started }, machine, shim ?? machine.starter);
    return { id: spec.id, pid: started.command.pid };
  }

  /**
   * @param exitSource reports the exit: the shim if it is a child of the agent, or the launcher that started it; null
   * after recovery
   */
  #watch(id: ContainerId, task: Task, machine: Machine, teller: ChildProcess | Starter | null): void {
    this.#tasks.set(id, task);
    const watched: Watched = {
      folder: teller instanceof Starter ? null : machine.books.folderOf(id),
      look: async () => {
        const sight = await this.#see(id, task, machine);
        if (typeof sight === "object") await this.#report(id, task, machine, sight);
        return typeof sight === "object" ? "ended" : sight;
      },
      hasShim: teller instanceof ChildProcess ? null : () => isTaken(task.started.shim.pid),
      onError: (error) => this.#tracer.error("runtime.watch-failed", { id, error }),
    };
    // Deferred, so that the caller sees the start before the handler gets the exit.
    this.#clock.after(0, () => {
      if (this.#machine !== machine || this.#watches.get(id) !== placeholder) return;
      const watch = watchExit(watched, this.#clock);
      this.#watches.set(id, watch);
      if (teller instanceof ChildProcess) teller.once("exit", () => watch.look());
    });
    const placeholder: ExitWatch = { look: () => undefined, stop: () => undefined };
    this.#watches.set(id, placeholder);
  }

  async #report(id: ContainerId, task: Task, machine: Machine, end: End): Promise<void> {
    const outOfMemory = (await outOfMemoryKills(task.launch.cgroups)) > 0;
    // After a reboot, or on another host, the recorded PIDs belong to other processes.
    if (task.launch.bootId === machine.bootId) {
      // Keep the cgroups until the exit is checkpointed, so that a restarted agent can still detect the OOM kill.
      const cgroups = outOfMemory ? task.launch.cgroups : removeIdleCgroups(task.launch.cgroups);
      await this.#kill(id, { ...this.#processesOf(task), cgroups });
      if (this.#tasks.has(id)) this.#cleared.set(id, cgroups);
    }
    await untilShown(machine.books.folderOf(id), this.#clock);
    if (this.#machine === machine && this.#watches.has(id)) machine.handler({ id, ...end, outOfMemory });
  }

  async #see(id: ContainerId, task: Task, machine: Machine): Promise<End | "with-shim" | "without-shim"> {
    const { started, launch } = task;
    const isOfNow = launch.bootId === machine.bootId;
    const code = await machine.books.readExit(id);
    if (code === undefined && isOfNow && (await isAlive(started.shim))) {
      this.#quiet.add(started.shim.pid).add(started.command.pid);
      return "with-shim";
    }
    this.#disturb(task);
    if (code === undefined && isOfNow && (await isAlive(started.command))) return "without-shim";
    // An exited shim has written an exit code, unless it was killed.
    const last = code ?? (await machine.books.readExit(id));
    if (last !== undefined) return { waitStatus: waitStatusOfCode(last) };
    this.#tracer.warn("runtime.exit-unseen", { id, rebooted: !isOfNow });
    return { waitStatus: WAIT_STATUS_KILLED, isUnseen: true };
  }

  #disturb({ started }: Task): void {
    this.#quiet.delete(started.shim.pid);
    this.#quiet.delete(started.command.pid);
  }

  /** Skips the /proc scan for nested commands, because checks can run by the hundreds. */
  #processesOf({ started, launch }: Task): TaskProcesses {
    const { cgroups, inside } = launch;
    const table = inside === true && cgroups.length > 0 ? null : this.#table;
    return { command: started.command, cgroups, table };
  }

  async #kill(id: ContainerId, processes: TaskProcesses): Promise<void> {
    if (!(await killTask(processes, this.#clock))) this.#tracer.error("runtime.kill-failed", { id });
  }

  /** Kills a task's remaining processes and waits for its shim, which could otherwise still write to the directory. */
  async #settle(id: ContainerId, task: Task): Promise<void> {
    this.#disturb(task);
    await this.#kill(id, this.#processesOf(task));
    for (let round = 0; round < SETTLE_ROUNDS && (await isAlive(task.started.shim)); round++) {
      await pause(this.#clock, SETTLE_POLL_MS);
    }
  }

  /** Waits briefly for the shim's start record, in case the agent crashed right after spawning the shim. */
  async #findTask(id: ContainerId, machine: Machine): Promise<Task | undefined> {
    for (let waited = 0; ; waited += SETTLE_POLL_MS) {
      const task = await readTask(id, machine);
      if (task !== undefined || waited >= SHIM_RECOVERY_GRACE_MS) return task;
      machine.shims ??= runningWords();
      if (!(await machine.shims).has(scriptOf(id, machine))) return undefined;
      await pause(this.#clock, SETTLE_POLL_MS);
    }
  }
}

async function withLimits(work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    const text = `cannot set limits: ${(error as Error).message}`;
    throw new RuntimeFailure("launch-failed", text, { cause: error });
  }
}

function terminalOf({ terminal, io }: ContainerSpec): { readonly terminal?: TerminalSize } {
  const size = terminal ?? io?.terminal ?? null;
  return size === null ? {} : { terminal: size };
}

function scriptOf(id: ContainerId, { books }: Machine): string {
  return `${books.folderOf(id)}/run.sh`;
}

async function findCommand(spec: ContainerSpec, identity: Identity | undefined): Promise<string> {
  const [name = ""] = spec.argv;
  const path = spec.environment.PATH;
  const program = await findProgram(name, path, spec.sandbox, identity?.account);
  if (program !== undefined) return program;
  const where = name.includes("/") ? "" : ` in PATH (${path ?? "default"})`;
  const who = spec.user === undefined ? "" : ` that ${spec.user} may execute`;
  throw new RuntimeFailure("command-not-found", `no program "${name}"${where}${who}`);
}

async function readTask(id: ContainerId, machine: Machine): Promise<Task | undefined> {
  const launch = await machine.books.readLaunch(id);
  const started = await machine.books.readStarted(id);
  return launch === undefined || started === undefined ? undefined : { launch, started };
}

/** Check this before reading the exit code: a shim that has exited by then has written one, unless it was killed. */
async function isRunning({ launch, started }: Task, { bootId }: Machine): Promise<boolean> {
  return launch.bootId === bootId && ((await isAlive(started.shim)) || (await isAlive(started.command)));
}
