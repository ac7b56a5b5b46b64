// The faults of the cluster world, with their timing and duration. Each fault ends by itself; healing.ts ends all of
// them at once.
import type { Random } from "../../src/kernel/ports.ts";
import { below, between, chance, pick, seededRandom } from "../../src/kernel/random.ts";
import { MOMENTS, type Moments, SIDES } from "../../src/testkit/faults/moments.ts";
import type { AgentMachine } from "../../src/testkit/machines/agent-machine.ts";
import type { Machine } from "../../src/testkit/machines/machine.ts";
import type { MasterMachine } from "../../src/testkit/machines/master-machine.ts";
import { apiAddressesOf } from "../../src/testkit/machines/ports.ts";
import type { EventLoop, Incarnation } from "../../src/testkit/virtual/event-loop.ts";
import type { Range } from "../../src/testkit/virtual/sim-disk.ts";
import type { SimNetwork } from "../../src/testkit/virtual/sim-network.ts";
import type { Trace } from "../../src/testkit/virtual/trace.ts";
import type { Operator } from "../actors/operator.ts";
import { FAULT_KINDS, type FaultKind, type SimOptions } from "../worlds/cluster/options.ts";
import { DiskRollback } from "./disk-rollback.ts";
import { scheduleFaults } from "./schedule.ts";

export interface FaultContext {
  readonly options: SimOptions;
  readonly loop: EventLoop;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly moments: Moments;
  readonly trace: Trace;
  readonly operator: Operator;
  readonly masters: readonly MasterMachine[];
  readonly agents: readonly AgentMachine[];
  readonly frameworks: readonly Machine[];
}

/**
 * Upper bounds on the disk operations before a crash, and on the microtasks between the last operation and the crash.
 */
const CRASH_OPERATIONS_MAX = 40;
const CRASH_MICROTASKS_MAX = 40;
/** Durations for which the state machine thread is blocked. */
const BUSY_MS = [20, 100, 500, 500, 2_000, 8_000];
/** Wall clock errors after a manual or bad NTP adjustment. Each lasts until the next adjustment. */
const CLOCK_ERRORS_MS = [0, 0, 0, 3_600_000, -3_600_000, 2 * 86_400_000, -2 * 86_400_000];
/** Maximum free space on a nearly full disk. */
const FREE_BYTES_MAX = 20_000;
/** The faults that can wait for a moment, and whether they then lose its request or response. */
const AIMED: Readonly<Partial<Record<FaultKind, boolean>>> = {
  "master-killed": false,
  "master-power-lost": false,
  "master-paused": false,
  "master-isolated": false,
  "agent-killed": false,
  "agent-power-lost": false,
  "agent-cut-off": false,
  "framework-crashes": true,
  "framework-cut-off": true,
  "connection-broken": true,
};
/** A fault whose moment has not come by then is injected anyway. */
const AIM_WAIT_US = 5_000_000;

export class Faults {
  /** Number of injections by kind. */
  readonly counts = new Map<FaultKind, number>();
  readonly #deps: FaultContext;
  #life: Incarnation = { name: "faults", alive: true };
  /** The current wall clock error of each machine. */
  readonly #clockErrorMs = new Map<Machine, number>();
  /** A separate generator, so that clock faults do not change the other choices of recorded seeds. */
  readonly #clocks: Random;
  readonly #aims: Random;
  /** The participants of the moment at which a fault is being injected. */
  #targets: readonly unknown[] = [];
  readonly #rollback: DiskRollback<MasterMachine>;
  readonly #inject: Readonly<Record<FaultKind, () => void>>;

  constructor(deps: FaultContext) {
    const { masters, agents, frameworks, operator } = deps;
    this.#deps = deps;
    this.#clocks = seededRandom(`${deps.options.seed} clocks`);
    this.#aims = seededRandom(`${deps.options.seed} aims`);
    this.#rollback = new DiskRollback({
      seed: deps.options.seed,
      loop: deps.loop,
      trace: deps.trace,
      members: masters,
      statusOf: ({ master }) => master?.raft.status(),
      onRepaired: (machine) => {
        if (machine.damage === "rolled-back") machine.damage = "none";
      },
    });
    this.#inject = {
      "master-killed": () => this.#down(masters, (machine) => machine.kill()),
      "master-power-lost": () => this.#down(masters, (machine) => machine.losePower()),
      "master-stopped": () => this.#stop(masters),
      "master-disk-fails": () => this.#failDisk(this.#pick(masters)),
      "master-disk-hangs": () => this.#hangDisk(this.#pick(masters)),
      "master-disk-full": () => this.#fillDisk(this.#pick(masters)),
      "master-crashes-at-disk": () => this.#crashAtDisk(this.#pick(masters)),
      "master-paused": () => this.#pause(this.#pick(masters)),
      "master-slow": () => this.#slowDown(this.#pick(masters)),
      "master-sector-corrupted": () => this.#loseData("sector"),
      "master-wiped": () => this.#loseData("all"),
      "master-disk-rolled-back": () => this.#rollBackDisk(),
      "leader-transferred": () => operator.transfer(),
      "member-replaced": () => operator.replaceOne(),
      "agent-killed": () => this.#down(agents, (machine) => machine.kill()),
      "agent-misconfigured": () => this.#misconfigure(this.#pick(agents)),
      "agent-power-lost": () => this.#down(agents, (machine) => machine.losePower()),
      "agent-stopped": () => this.#stop(agents),
      "agent-disk-fails": () => this.#failDisk(this.#pick(agents)),
      "agent-disk-full": () => this.#fillDisk(this.#pick(agents)),
      "agent-crashes-at-disk": () => this.#crashAtDisk(this.#pick(agents)),
      "agent-paused": () => this.#pause(this.#pick(agents)),
      "framework-crashes": () => this.#down(frameworks, (machine) => machine.kill()),
      "master-isolated": () => this.#isolate(this.#pick(masters)),
      "leader-api-blocked": () => this.#blockLeaderApi(),
      "masters-split": () => this.#split(),
      "one-way-cut": () => this.#cutOneWay(),
      "agent-cut-off": () => this.#isolate(this.#pick(agents)),
      "framework-cut-off": () => this.#isolate(this.#pick(frameworks)),
      "path-slow": () => this.#slowPath(),
      "connection-broken": () => void deps.network.breakOne(),
      "clock-stepped": () => this.#stepClock(),
      "master-busy": () => this.#pick(masters).blockStateThread(pick(deps.random, BUSY_MS)),
    };
  }

  start(): void {
    const { loop, options, random } = this.#deps;
    const { counts } = this;
    if (!this.#life.alive) this.#life = { name: "faults", alive: true };
    const schedule = { loop, random, counts, everyMs: options.faultEveryMs, life: this.#life };
    scheduleFaults(
      { ...schedule, inject: this.#inject, aim: (kind: FaultKind) => this.#aim(kind) },
      FAULT_KINDS,
    );
    if (options.faultEveryMs["master-disk-rolled-back"] !== undefined)
      this.#rollback.start(this.#life, () => this.#rollBackDisk());
  }

  /** Stops injecting faults. Active faults remain. `start` resumes. */
  stop(): void {
    this.#life.alive = false;
  }

  /** Restarts a process that exited, after a delay, as a process supervisor would. */
  restart(machine: Machine): void {
    if (machine.isAbandoned) return;
    const { loop, options, random } = this.#deps;
    const life = this.#life.alive ? this.#life : AFTER_FAULT_PHASE;
    loop.schedule(between(random, options.downMs.low, options.downMs.high) * 1_000, life, () => {
      if (!machine.isAbandoned) machine.start();
    });
  }

  #later(range: Range, action: () => void): void {
    const { loop, random } = this.#deps;
    loop.schedule(between(random, range.low, range.high) * 1_000, this.#life, action);
  }

  /** Lets half of the suitable faults wait for a moment, which keeps their rates. */
  #aim(kind: FaultKind): boolean {
    if (!(kind in AIMED) || chance(this.#aims, 1 / 2)) return false;
    const [life, moment, side] = [this.#life, pick(this.#aims, MOMENTS), pick(this.#aims, SIDES)];
    const strike = (targets: readonly unknown[]): boolean => {
      this.#targets = targets;
      if (life.alive) this.#inject[kind]();
      this.#targets = [];
      return life.alive && AIMED[kind] === true;
    };
    const stop = this.#deps.moments.watch((at) =>
      at.moment === moment && at.side === side ? () => strike([at.master, at.client, at.agent]) : undefined,
    );
    this.#deps.loop.schedule(AIM_WAIT_US, AFTER_FAULT_PHASE, () => void (stop() && strike([])));
    return true;
  }

  #pick<Item extends { readonly name: string }>(items: readonly Item[]): Item {
    return items.find(({ name }) => this.#targets.includes(name)) ?? pick(this.#deps.random, items);
  }

  #down<Some extends Machine>(machines: readonly Some[], end: (machine: Some) => void): void {
    const machine = this.#pick(machines);
    if (!machine.isUp) return;
    end(machine);
    this.#later(this.#deps.options.downMs, () => machine.start());
  }

  #stop(machines: readonly (MasterMachine | AgentMachine)[]): void {
    const machine = this.#pick(machines);
    if (machine.isUp) machine.stop(() => this.restart(machine));
  }

  /** Restarts the agent with wrong flags, and corrects them after a delay. */
  #misconfigure(machine: AgentMachine): void {
    const { loop, options, random } = this.#deps;
    if (!machine.isUp || machine.isMisconfigured) return;
    machine.isMisconfigured = true;
    machine.stop(() => machine.start());
    loop.schedule(between(random, options.downMs.low, options.downMs.high) * 1_000, AFTER_FAULT_PHASE, () => {
      machine.isMisconfigured = false;
      if (machine.isUp) machine.stop(() => this.restart(machine));
      else this.restart(machine);
    });
  }

  #failDisk(machine: Machine): void {
    machine.hasDiskFaults = true;
    machine.hadDiskFailure = true;
    this.#deps.trace.line(machine.name, "the disk is about to fail");
    machine.disk.clearFailures();
    machine.disk.failNext(pick(this.#deps.random, ["write", "sync"]));
  }

  #hangDisk(machine: MasterMachine): void {
    this.#deps.trace.line(machine.name, "the disk hangs");
    machine.disk.stall();
    this.#later(this.#deps.options.cutMs, () => machine.disk.resume());
  }

  #fillDisk(machine: Machine): void {
    const { trace, random, options } = this.#deps;
    machine.hasDiskFaults = true;
    machine.hadDiskFailure = true;
    trace.line(machine.name, "the disk is nearly full");
    machine.disk.setFaults({ capacityBytes: machine.disk.usedBytes() + below(random, FREE_BYTES_MAX) });
    this.#later(options.cutMs, () => machine.disk.setFaults({ capacityBytes: options.disk.capacityBytes }));
  }

  #crashAtDisk(machine: Machine): void {
    const { random, options } = this.#deps;
    const losesPower = chance(random, 1 / 2);
    const { life } = machine;
    machine.disk.interrupt({
      operations: below(random, CRASH_OPERATIONS_MAX),
      phase: pick(random, ["before", "within", "after"]),
      microtasks: below(random, CRASH_MICROTASKS_MAX),
      action: () => {
        if (life === null || machine.life !== life) return;
        if (losesPower) machine.losePower();
        else machine.kill();
        this.#later(options.downMs, () => machine.start());
      },
    });
  }

  #pause(machine: Machine): void {
    const { random, options } = this.#deps;
    machine.pause(between(random, options.cutMs.low, options.cutMs.high));
  }

  #slowDown(machine: Machine): void {
    const { masters, network, random, options } = this.#deps;
    const factor = between(random, 5, 50);
    const setSpeed = (times: number, latencyMs: Range): void => {
      for (const other of masters) {
        network.slow(machine.name, other.name, times);
        network.slow(other.name, machine.name, times);
      }
      machine.disk.setFaults({ latencyMs });
    };
    setSpeed(factor, { low: 1, high: factor });
    this.#later(options.cutMs, () => setSpeed(1, options.disk.latencyMs));
  }

  /** Affects at most a minority, so that committed entries always survive. */
  #loseData(loss: "sector" | "all"): void {
    const { masters, operator, options } = this.#deps;
    const machine = this.#pick(masters);
    const damaged = masters.filter(({ damage, joining }) => damage !== "none" || joining);
    const max = Math.floor((masters.length - 1) / 2);
    if (operator.isReplacing() || damaged.length >= max || machine.damage !== "none") return;
    machine.loseData(loss);
    this.#later(options.downMs, () => machine.start());
  }

  #rollBackDisk(): void {
    const { masters, operator, options } = this.#deps;
    if (operator.isReplacing() || masters.some(({ damage }) => damage !== "none")) return;
    const machine = this.#rollback.inject();
    if (machine === null) return;
    machine.damage = "rolled-back";
    this.#later(options.downMs, () => machine.start());
  }

  #isolate(machine: Machine): void {
    for (const other of this.#deps.masters) if (other !== machine) this.#cutBothWays(machine, other);
  }

  #blockLeaderApi(): void {
    const { masters, network, trace, options } = this.#deps;
    const leader = masters.find(({ master }) => master?.status().ready === true);
    if (leader === undefined) return;
    trace.line("network", `blocked the API of ${leader.name}`);
    this.#later(options.cutMs, network.block(apiAddressesOf(leader.name)));
  }

  #split(): void {
    const { masters, random } = this.#deps;
    const sides = masters.map(() => chance(random, 1 / 2));
    for (const [i, one] of masters.entries()) {
      for (const [k, other] of masters.entries())
        if (i < k && sides[i] !== sides[k]) this.#cutBothWays(one, other);
    }
  }

  #cutOneWay(): void {
    const { masters, agents, frameworks } = this.#deps;
    const from = this.#pick([...masters, ...agents, ...frameworks]);
    const to = this.#pick(masters);
    if (from === to) return;
    const [one, other] = chance(this.#deps.random, 1 / 2) ? [from, to] : [to, from];
    this.#cut(one, other);
  }

  #cutBothWays(one: Machine, other: Machine): void {
    this.#cut(one, other);
    this.#cut(other, one);
  }

  #cut(from: Machine, to: Machine): void {
    const { network, trace, options } = this.#deps;
    trace.line("network", `cut ${from.name} to ${to.name}`);
    network.cut(from.name, to.name);
    this.#later(options.cutMs, () => {
      trace.line("network", `mended ${from.name} to ${to.name}`);
      network.restore(from.name, to.name);
    });
  }

  #slowPath(): void {
    const { masters, agents, network, random, options } = this.#deps;
    const from = this.#pick([...masters, ...agents]);
    const to = this.#pick(masters);
    network.slow(from.name, to.name, between(random, 10, 200));
    this.#later(options.cutMs, () => network.slow(from.name, to.name, 1));
  }

  #stepClock(): void {
    const { masters, agents, random, options } = this.#deps;
    const machine = this.#pick([...masters, ...agents]);
    const max = Math.max(10, options.clockOffsetMsMax);
    const wrong = pick(this.#clocks, CLOCK_ERRORS_MS);
    const before = this.#clockErrorMs.get(machine) ?? 0;
    this.#clockErrorMs.set(machine, wrong);
    machine.oscillator.wallOffsetMs += below(random, 2 * max + 1) - max + wrong - before;
  }
}

/** For restarts after the fault phase. */
const AFTER_FAULT_PHASE: Incarnation = { name: "restart", alive: true };
