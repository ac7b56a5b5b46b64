// A simulated container runtime for one machine, in place of containerd. Containers outlive the agent process; a power
// loss removes them all.
import type {
  ContainerExit,
  ContainerSpec,
  ContainerStarted,
  Runtime,
  RuntimeName,
} from "../../agents/runtime.ts";
import { RuntimeFailure } from "../../agents/runtime.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { Random } from "../../kernel/ports.ts";
import { between, chance } from "../../kernel/random.ts";
import type { EventLoop, Incarnation, Micros } from "./event-loop.ts";

/** The behavior of a simulated command. */
export interface CommandBehavior {
  /** Run time in milliseconds; Infinity runs until killed. */
  readonly runMs: number;
  readonly exitCode: number;
  /** After `runMs`, the kernel kills the command for its memory. */
  readonly outOfMemory?: boolean;
  /** Milliseconds from SIGTERM to exit; -1 ignores SIGTERM. */
  readonly termMs: number;
  /** Milliseconds from the start until the command accepts connections. Default: 0. */
  readonly readyMs?: number;
  /** Default: always. @param ageMs the time since the start */
  readonly isHealthy?: (ageMs: number) => boolean;
  /** The used CPUs and megabytes. Default: unknown. */
  readonly usage?: () => { readonly cpus?: number; readonly mem?: number };
}

/** The environment variables with which a task specifies its own behavior. */
export const COMMAND_VARIABLES = {
  runMs: "SIM_RUN_MS",
  exitCode: "SIM_EXIT_CODE",
  termMs: "SIM_TERM_MS",
} as const;

/** A command without these variables exits immediately. */
export function behaviorFromEnvironment({
  environment,
}: Pick<ContainerSpec, "environment">): CommandBehavior {
  const numberOf = (name: keyof typeof COMMAND_VARIABLES): number =>
    Number(environment[COMMAND_VARIABLES[name]] ?? 0);
  return { runMs: numberOf("runMs"), exitCode: numberOf("exitCode"), termMs: numberOf("termMs") };
}

export interface SimContainer {
  readonly id: ContainerId;
  readonly machine: string;
  readonly frameworkId: string;
  readonly taskId: string;
  readonly spec: ContainerSpec;
  readonly pid: number;
  readonly startedAt: Micros;
  readonly behavior: CommandBehavior;
  readonly life: Incarnation;
  /** Null while the container is running. */
  waitStatus: number | null;
  /** The agent has sent a signal. */
  signalled: boolean;
  outOfMemory?: OomKill["outOfMemory"];
}

export interface OomKill {
  readonly container: SimContainer;
  readonly outOfMemory: true | "namespace" | "machine";
}

/** Docker's containers have no Mesos variables, but the path of a sandbox has the ids too. */
export function idsOf({ environment, sandbox }: ContainerSpec): Pick<SimContainer, "frameworkId" | "taskId"> {
  const { MESOS_FRAMEWORK_ID: frameworkId, MESOS_TASK_ID: taskId = "" } = environment;
  if (frameworkId !== undefined) return { frameworkId, taskId };
  const [, framework = "", executor = ""] = /\/frameworks\/([^/]+)\/executors\/([^/]+)/.exec(sandbox) ?? [];
  return { frameworkId: framework, taskId: executor };
}

export interface RuntimeFaults {
  readonly launchMs: { readonly low: number; readonly high: number };
  /** Probability, from 0 to 1. */
  readonly launchFailure: number;
}

export interface ContainerObserver {
  started(container: SimContainer): void;
  signalled(container: SimContainer, signal: "SIGTERM" | "SIGKILL"): void;
  ended(container: SimContainer, cause: "exit" | "power"): void;
  removed(container: SimContainer): void;
}

/** Deliberate runtime bugs, for testing the checkers. */
export interface RuntimeBugs {
  /** Selects containers that vanish after they start. */
  losesContainer?: (container: SimContainer) => boolean;
  /** Selects containers that are started twice. */
  startsTwice?: (container: SimContainer) => boolean;
  /** Maps the true wait status to the reported one. */
  mapWaitStatus?: (waitStatus: number) => number;
}

interface Mounted {
  readonly life: Incarnation;
  handler: ((exit: ContainerExit) => void) | null;
  /** The containers that this agent process launched or recovered. Their exits are reported to it. */
  readonly watched: Set<ContainerId>;
}

const SIGNAL_NUMBERS = { SIGTERM: 15, SIGKILL: 9 } as const;
const BLOCKED_CHECK_INTERVAL_US = 500_000;
const MEMORY_CHECK_INTERVAL_MS = 1_000;

export interface SimRuntimeOptions {
  readonly name: RuntimeName;
  readonly behavior: (spec: ContainerSpec) => CommandBehavior;
  /** Whether the container waits in the kernel, so that a signal takes effect only afterwards. */
  readonly isBlocked?: (spec: ContainerSpec) => boolean;
  readonly machine: string;
  readonly loop: EventLoop;
  readonly random: Random;
  readonly observer: ContainerObserver;
  readonly oomKills: (running: readonly SimContainer[]) => readonly OomKill[];
  faults: RuntimeFaults;
}

export class SimRuntime {
  readonly containers = new Map<ContainerId, SimContainer>();
  readonly #options: SimRuntimeOptions;
  #mounted: Mounted | null = null;
  #nextPid = 100;
  #memoryWatch: Incarnation | undefined;
  readonly bugs: RuntimeBugs = {};

  constructor(options: SimRuntimeOptions) {
    this.#options = options;
  }

  setFaults(faults: RuntimeFaults): void {
    this.#options.faults = faults;
  }

  /** Returns the runtime for a newly started agent process. */
  mount(life: Incarnation): Runtime {
    const mounted: Mounted = { life, handler: null, watched: new Set() };
    this.#mounted = mounted;
    return {
      name: this.#options.name,
      start: async (handler) => {
        mounted.handler = handler;
      },
      pullImage: async () => undefined,
      launch: (spec) => this.#launch(mounted, spec),
      recover: (id) => this.#recover(mounted, id),
      inspect: async (id) => (this.containers.get(id)?.waitStatus === null ? "running" : "ended"),
      signal: async (id, signal) => this.#signal(id, signal),
      remove: async (id) => this.#remove(id),
      list: async () => [...this.containers.keys()],
      stop: async () => {
        mounted.handler = null;
      },
    };
  }

  loseAll(): void {
    for (const container of this.containers.values()) {
      container.life.alive = false;
      // Includes containers that have already exited, because the runtime's record of them is lost too.
      this.#options.observer.ended(container, "power");
    }
    this.containers.clear();
  }

  running(): readonly SimContainer[] {
    return [...this.containers.values()].filter(({ waitStatus }) => waitStatus === null);
  }

  /** For a container whose program is simulated too. */
  exit(container: SimContainer, exitCode: number): void {
    this.#end(container, exitCode * 256);
  }

  /** A pending launch is dropped if the agent process dies. */
  #launch(mounted: Mounted, spec: ContainerSpec): Promise<ContainerStarted> {
    const { loop, random, faults } = this.#options;
    const fails = chance(random, faults.launchFailure);
    const delayUs = between(random, faults.launchMs.low * 1_000, faults.launchMs.high * 1_000);
    return new Promise((resolve, reject) => {
      loop.schedule(delayUs, mounted.life, () => {
        if (fails) reject(new RuntimeFailure("launch-failed", "the simulation lets it fail"));
        else resolve(this.#start(mounted, spec));
      });
    });
  }

  #start(mounted: Mounted, spec: ContainerSpec): ContainerStarted {
    mounted.watched.add(spec.id);
    return this.add(spec, 0);
  }

  /** Adds a container that has been running for `ageMs`. */
  add(spec: ContainerSpec, ageMs: number): ContainerStarted {
    const { loop, observer, machine, behavior: getBehavior } = this.#options;
    const behavior = getBehavior(spec);
    const { runMs } = behavior;
    const container: SimContainer = {
      id: spec.id,
      machine,
      ...idsOf(spec),
      spec,
      pid: this.#nextPid++,
      startedAt: loop.now - ageMs * 1_000,
      behavior,
      life: { name: `container ${spec.id}`, alive: true },
      waitStatus: null,
      signalled: false,
    };
    this.containers.set(spec.id, container);
    observer.started(container);
    if (behavior.usage !== undefined) this.#watchMemory();
    const end = (): void =>
      behavior.outOfMemory
        ? this.#killForMemory({ container, outOfMemory: true })
        : this.exit(container, behavior.exitCode);
    if (Number.isFinite(runMs)) loop.schedule((runMs - ageMs) * 1_000, container.life, end);
    if (this.bugs.losesContainer?.(container)) this.#vanish(container);
    if (this.bugs.startsTwice?.(container)) observer.started(container);
    return { id: spec.id, pid: container.pid };
  }

  /** Checks now, and then as long as a running container has a usage. */
  #watchMemory(): void {
    const { loop, oomKills } = this.#options;
    const life: Incarnation = { name: "OOM killer", alive: true };
    if (this.#memoryWatch !== undefined) this.#memoryWatch.alive = false;
    this.#memoryWatch = life;
    const check = (): void => {
      const measured = this.running().filter(({ behavior }) => behavior.usage !== undefined);
      for (const kill of oomKills(measured)) this.#killForMemory(kill);
      if (measured.length > 0) loop.schedule(MEMORY_CHECK_INTERVAL_MS * 1_000, life, check);
    };
    loop.schedule(0, life, check);
  }

  #killForMemory({ container, outOfMemory }: OomKill): void {
    container.outOfMemory = outOfMemory;
    this.#end(container, SIGNAL_NUMBERS.SIGKILL);
  }

  #vanish(container: SimContainer): void {
    container.life.alive = false;
    this.containers.delete(container.id);
  }

  #end(container: SimContainer, waitStatus: number): void {
    if (container.waitStatus !== null) return;
    container.waitStatus = waitStatus;
    container.life.alive = false;
    this.#options.observer.ended(container, "exit");
    this.#report(container);
  }

  #report(container: SimContainer): void {
    const { loop } = this.#options;
    const mounted = this.#mounted;
    const { waitStatus, id, outOfMemory = false } = container;
    if (mounted === null || waitStatus === null || !mounted.watched.has(id)) return;
    const reported = this.bugs.mapWaitStatus?.(waitStatus) ?? waitStatus;
    loop.schedule(0, mounted.life, () => mounted.handler?.({ id, waitStatus: reported, outOfMemory }));
  }

  async #recover(mounted: Mounted, id: ContainerId): Promise<ContainerStarted | "gone"> {
    const container = this.containers.get(id);
    if (container === undefined) return "gone";
    mounted.watched.add(id);
    this.#report(container);
    return { id, pid: container.pid };
  }

  #signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): void {
    const container = this.containers.get(id);
    if (container === undefined || container.waitStatus !== null) return;
    container.signalled = true;
    this.#options.observer.signalled(container, signal);
    const { termMs } = container.behavior;
    if (signal === "SIGTERM" && termMs < 0) return;
    const delayUs = signal === "SIGKILL" ? 1_000 : termMs * 1_000;
    const { loop, isBlocked } = this.#options;
    const end = () => {
      if (isBlocked?.(container.spec)) loop.schedule(BLOCKED_CHECK_INTERVAL_US, container.life, end);
      else this.#end(container, SIGNAL_NUMBERS[signal]);
    };
    loop.schedule(delayUs, container.life, end);
  }

  #remove(id: ContainerId): void {
    const container = this.containers.get(id);
    if (container === undefined) return;
    this.#options.observer.removed(container);
    container.life.alive = false;
    this.containers.delete(id);
  }
}
