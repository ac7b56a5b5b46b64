// Base class of simulated machines: the disk and clocks, which outlive a process, and the process lifecycle. The
// process itself runs production code.

import type { AgentOptions } from "../../agents/agent-types.ts";
import type { BackupJobs } from "../../agents/backups/backup-jobs.ts";
import type { VolumeBackupParts } from "../../api/backups/volume-backups.ts";
import type { BaseContext } from "../../api/base-context.ts";
import type { Api, ApiOptions } from "../../api/types.ts";
import type { Clock, Logger, Random } from "../../kernel/ports.ts";
import { below, seededRandom } from "../../kernel/random.ts";
import type { LogLimits } from "../../log/index.ts";
import type { MasterTuning } from "../../master/options.ts";
import type { RaftTuning } from "../../raft/index.ts";
import type { Settings } from "../../state/commands.ts";
import type { Policy } from "../../state/policy.ts";
import type { Moments } from "../faults/moments.ts";
import type { EventLoop, Incarnation } from "../virtual/event-loop.ts";
import { type Oscillator, SimClock } from "../virtual/sim-clock.ts";
import { type DiskFaults, SimDisk } from "../virtual/sim-disk.ts";
import type { SimNetwork } from "../virtual/sim-network.ts";
import type { Trace } from "../virtual/trace.ts";

/** Disk and clock characteristics. */
export interface HardwareOptions {
  readonly seed: string;
  /** Parts per million. */
  readonly clockDriftPpmMax: number;
  readonly clockOffsetMsMax: number;
  readonly disk: DiskFaults;
}

/** Configuration shared by all machines of a cluster. */
export interface ClusterOptions extends HardwareOptions {
  /** Number of masters. */
  readonly masters: number;
  readonly settings: Settings;
  readonly policy: Policy;
  /** The principal of the services and the jobs. Only a fork of a cluster with authentication has one. */
  readonly principal?: string | undefined;
  readonly raft: Partial<RaftTuning>;
  readonly log: Partial<LogLimits>;
  /** Size and age limits of each master's log archive. Null disables the archive. */
  readonly archive: { readonly bytesMax: number; readonly ageMsMax: number } | null;
  readonly snapshotIntervalEntries: number;
}

export interface MasterListeners {
  /** The real `host:port` of a master's API. */
  address(name: string): string;
  /** Resolves when the API accepts requests. */
  open(name: string, deps: Pick<ApiOptions, "master" | "clock" | "random" | "logger">): Promise<Api>;
}

/** Gives each process that starts its part in the backups of volumes. */
export interface SimulatedBackups {
  forMaster(machine: Machine, context: BaseContext): VolumeBackupParts;
  forAgent(machine: Machine, ports: Pick<AgentOptions, "clock" | "random" | "logger">): BackupJobs;
}

/** The environment of any machine. */
export interface MachineEnvironment {
  readonly options: HardwareOptions;
  readonly loop: EventLoop;
  readonly network: SimNetwork;
  readonly trace: Trace;
  /** Called just before a process is terminated, while its state can still be inspected. */
  onTerminating?(machine: Machine<MachineEnvironment>): void;
  /** Called when a process exits without having been killed. */
  onUnexpectedExit(machine: Machine<MachineEnvironment>, reason: string): void;
}

/** The environment of a machine in a cluster. */
export interface ClusterEnvironment extends MachineEnvironment {
  readonly options: ClusterOptions;
  /** Exposes the masters on real ports. Without it, they are reachable only inside the simulation. */
  readonly listeners?: MasterListeners;
  readonly moments?: Moments;
  readonly backups?: SimulatedBackups;
  readonly onPassSkipped?: MasterTuning["onPassSkipped"];
  onUnexpectedExit(machine: Machine, reason: string): void;
}

/** A host with at most one process. */
export abstract class Machine<World extends MachineEnvironment = ClusterEnvironment> {
  readonly name: string;
  readonly disk: SimDisk;
  readonly oscillator: Oscillator;
  life: Incarnation | null = null;
  /** The machine has failed permanently and is never restarted. */
  isAbandoned = false;
  /** The number of faults that keep the machine's zone without power. The end of another fault cannot start it meanwhile. */
  outages = 0;
  /** The simulator injects occasional disk errors. */
  hasDiskFaults = false;
  /** The disk has had errors or lost data at some point, so archive files may be missing. */
  hadDiskFailure = false;
  protected readonly world: World;
  /** One entry per thread of the running process. `life` is the main thread. */
  #threads: readonly Incarnation[] = [];
  #starts = 0;
  /** The process that is shutting down, if any. */
  #stopping: Incarnation | null = null;

  constructor(name: string, world: World) {
    const { options, loop } = world;
    const random = seededRandom(`${options.seed} machine ${name}`);
    const ppm = below(random, 2 * options.clockDriftPpmMax + 1) - options.clockDriftPpmMax;
    const wallOffsetMs = below(random, 2 * options.clockOffsetMsMax + 1) - options.clockOffsetMsMax;
    this.name = name;
    this.world = world;
    this.oscillator = { rate: 1 + ppm / 1_000_000, wallOffsetMs };
    const clock = new SimClock({ loop, life: { name, alive: true }, oscillator: this.oscillator, random });
    this.disk = new SimDisk({
      random: seededRandom(`${options.seed} disk ${name}`),
      clock,
      faults: options.disk,
    });
  }

  get isUp(): boolean {
    return this.life !== null;
  }

  start(): void {
    if (this.life !== null || this.outages > 0) return;
    const life: Incarnation = { name: this.name, alive: true };
    this.life = life;
    this.#threads = [life];
    this.#starts += 1;
    this.world.trace.line(this.name, "process started");
    this.world.network.poweredOn(this.name);
    const random = seededRandom(`${this.world.options.seed} process ${this.name} ${this.#starts}`);
    const clock = new SimClock({ loop: this.world.loop, life, oscillator: this.oscillator, random });
    this.run(life, clock, random);
  }

  /** SIGSTOP, followed by SIGCONT after `ms`. */
  pause(ms: number): void {
    const { life } = this;
    const { loop, trace } = this.world;
    if (life === null) return;
    trace.line(this.name, `paused for ${ms} ms`);
    for (const thread of this.#threads) thread.pausedUntil = loop.now + ms * 1_000;
    this.disk.stall("pause");
    loop.schedule(ms * 1_000, { name: this.name, alive: true }, () => {
      if (life.alive && (life.pausedUntil ?? 0) <= loop.now) this.disk.resume("pause");
    });
  }

  /** SIGKILL. The machine stays up, so unsynced writes remain in the page cache. */
  kill(): void {
    const { life } = this;
    if (life === null) return;
    this.world.trace.line(this.name, "process killed");
    this.#end();
    this.disk.kill();
    for (const thread of this.#threads) this.world.network.processEnded(thread);
  }

  /** SIGTERM: shuts the process down gracefully unless it is killed first. A second call kills it. */
  stop(stopped: () => void): void {
    const { life } = this;
    if (life === null) return;
    this.world.trace.line(this.name, "process asked to stop");
    if (this.#stopping === life) {
      this.kill();
      stopped();
      return;
    }
    this.#stopping = life;
    const onStopped = (): void => {
      if (!life.alive) return;
      this.kill();
      stopped();
    };
    this.close().then(onStopped, (error: unknown) => this.exited(life, String(error)));
  }

  losePower(): void {
    const { life } = this;
    this.world.trace.line(this.name, "power lost");
    if (life !== null) {
      this.#end();
      for (const thread of this.#threads) this.world.network.poweredOff(this.name, thread);
    }
    this.disk.crash();
  }

  /** Adds a thread to the process. It can be blocked while the main thread keeps running. */
  protected thread(): Incarnation {
    const thread: Incarnation = { name: this.name, alive: true };
    this.#threads = [...this.#threads, thread];
    return thread;
  }

  protected abstract run(life: Incarnation, clock: Clock, random: Random): void;
  protected abstract releaseProcess(): void;
  protected abstract close(): Promise<void>;

  protected exited(life: Incarnation, reason: string): void {
    if (!life.alive) return;
    this.world.onUnexpectedExit(this, reason);
    this.kill();
  }

  protected logger(): Logger {
    const line =
      (level: string) =>
      (event: string, fields: Readonly<Record<string, unknown>> = {}): void =>
        this.world.trace.line(this.name, event, () => ({ level, ...fields }));
    return { debug: line("debug"), info: line("info"), warn: line("warn"), error: line("error") };
  }

  #end(): void {
    this.world.onTerminating?.(this);
    for (const thread of this.#threads) thread.alive = false;
    this.life = null;
    this.releaseProcess();
  }
}
