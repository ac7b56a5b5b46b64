// Fault injection for the Raft world: random faults first, then recovery of one majority, then recovery of everything.
import type { Random } from "../../../src/kernel/ports.ts";
import { below, between, chance, pick } from "../../../src/kernel/random.ts";
import type { MembershipChange } from "../../../src/raft/index.ts";
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { Range } from "../../../src/testkit/virtual/sim-disk.ts";
import type { SimNetwork } from "../../../src/testkit/virtual/sim-network.ts";
import type { Trace } from "../../../src/testkit/virtual/trace.ts";
import { DiskRollback } from "../../faults/disk-rollback.ts";
import { scheduleFaults } from "../../faults/schedule.ts";
import { addressOf, type MemberMachine } from "./member.ts";
import { FAULT_KINDS, type FaultKind, type RaftWorldOptions } from "./options.ts";

export interface RaftFaultDependencies {
  readonly options: RaftWorldOptions;
  readonly loop: EventLoop;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly trace: Trace;
  readonly members: readonly MemberMachine[];
}

/** The delay between an election and a fault on the new leader. */
const NEW_LEADER_FAULT_MS: Range = { low: 0, high: 80 };
/** The delay between a transfer and a partition between the two leaders. */
const TRANSFER_CUT_MS: Range = { low: 0, high: 10 };
/** The delay between a vote and a crash of the voter. SHORT_DOWN_MS is its downtime. */
const VOTER_CRASH_MS: Range = { low: 0, high: 10 };
const SHORT_DOWN_MS: Range = { low: 1, high: 60 };

/** The conditions in which a member outside the recovered majority can be left. */
const CONDITIONS = ["down", "disk-hangs", "isolated", "deaf", "mute", "half-cut", "well"] as const;

export class RaftFaults {
  /** The number of faults of each kind. */
  readonly counts = new Map<FaultKind, number>();
  readonly rollback: DiskRollback<MemberMachine>;
  readonly #deps: RaftFaultDependencies;
  readonly #life: Incarnation = { name: "faults", alive: true };
  #started = false;
  readonly #inject: Readonly<Record<FaultKind, () => void>>;

  constructor(deps: RaftFaultDependencies) {
    this.#deps = deps;
    this.rollback = new DiskRollback({
      seed: deps.options.seed,
      loop: deps.loop,
      trace: deps.trace,
      members: deps.members,
      statusOf: ({ process }) => process?.node.status(),
    });
    this.#inject = {
      killed: () => this.#down((machine) => machine.kill()),
      "power-lost": () => this.#down((machine) => machine.losePower()),
      stopped: () => this.#stop(),
      "disk-fails": () => this.#failDisk(this.#pickTarget()),
      "disk-full": () => this.#fillDisk(this.#pickTarget()),
      "disk-hangs": () => this.#hangDisk(this.#pickTarget()),
      isolated: () => this.#isolate(this.#pickTarget()),
      split: () => this.#split(),
      "one-way-cut": () => this.#cutOneWay(),
      "path-slow": () => this.#slowPath(),
      "connection-broken": () => void deps.network.breakOne(),
      "clock-stepped": () => this.#stepClock(this.#pickTarget()),
      transfer: () => this.#transfer(),
      snapshot: () => this.#pickTarget().saveSnapshot(),
      "member-added": () => this.#change("add-learner"),
      "member-promoted": () => this.#change("promote"),
      "member-removed": () => this.#change("remove"),
      "disk-rolled-back": () => this.#rollBackDisk(),
    };
  }

  start(): void {
    this.#started = true;
    const { loop, options, random } = this.#deps;
    const { counts } = this;
    const schedule = { loop, random, counts, everyMs: options.faultEveryMs, life: this.#life };
    scheduleFaults({ ...schedule, inject: this.#inject }, FAULT_KINDS);
    if (options.faultEveryMs["disk-rolled-back"] !== undefined)
      this.rollback.start(this.#life, () => this.#rollBackDisk());
  }

  /** Sometimes crashes or isolates a newly elected leader. */
  onLeaderElected(machine: MemberMachine): void {
    const { random, options } = this.#deps;
    if (!this.#shouldInject(options.newLeaderFaultProbability)) return;
    const fault = pick(random, [
      () => this.#crash(machine, () => machine.kill()),
      () => this.#crash(machine, () => machine.losePower()),
      () => this.#isolate(machine),
    ]);
    this.#later(NEW_LEADER_FAULT_MS, fault);
  }

  /** Sometimes crashes and quickly restarts a member that has just voted, to test that the vote is durable. */
  onVote(machine: MemberMachine): void {
    if (!this.#shouldInject(this.#deps.options.voterCrashProbability)) return;
    this.#later(VOTER_CRASH_MS, () => this.#crash(machine, () => machine.kill(), SHORT_DOWN_MS));
  }

  #shouldInject(probability: number): boolean {
    return this.#started && this.#life.alive && chance(this.#deps.random, probability);
  }

  /** Stops injecting faults and recovers the given majority. Each other member is left in a random condition. */
  recoverMajority(majority: ReadonlySet<MemberMachine>): void {
    const { network, members, random, trace } = this.#deps;
    this.#life.alive = false;
    network.healAll();
    for (const machine of members) {
      const condition = majority.has(machine) ? "well" : pick(random, CONDITIONS);
      trace.line(machine.name, `left ${condition}`);
      this.#leave(machine, condition);
    }
  }

  recoverAll(): void {
    const { network, members, trace } = this.#deps;
    this.#life.alive = false;
    trace.line("faults", "all faults cleared");
    network.healAll();
    for (const machine of members) this.#recover(machine);
  }

  /** Restarts a process that exited on its own. */
  restart(machine: MemberMachine): void {
    const { loop, options, random } = this.#deps;
    const life = this.#life.alive ? this.#life : AFTER_FAULT_PHASE;
    loop.schedule(between(random, options.downMs.low, options.downMs.high) * 1_000, life, () =>
      machine.start(),
    );
  }

  #leave(machine: MemberMachine, condition: (typeof CONDITIONS)[number]): void {
    const { members, network, random } = this.#deps;
    if (condition === "down") {
      machine.kill();
      return;
    }
    this.#recover(machine);
    if (condition === "disk-hangs") machine.disk.stall();
    for (const other of members) {
      if (other === machine) continue;
      const half = condition === "half-cut" && chance(random, 1 / 2);
      if (half || condition === "isolated" || condition === "deaf") network.cut(other.name, machine.name);
      if (half || condition === "isolated" || condition === "mute") network.cut(machine.name, other.name);
    }
  }

  #recover(machine: MemberMachine): void {
    machine.disk.clearFailures();
    machine.disk.setFaults({ capacityBytes: Number.POSITIVE_INFINITY });
    machine.disk.resume();
    machine.start();
  }

  #later(range: Range, action: () => void): void {
    const { loop, random } = this.#deps;
    loop.schedule(between(random, range.low, range.high) * 1_000, this.#life, action);
  }

  #pickTarget(): MemberMachine {
    const { members, random, options } = this.#deps;
    const leaders = members.filter(({ process }) => process?.node.status().role === "leader");
    return pick(random, leaders.length > 0 && chance(random, options.leaderBias) ? leaders : members);
  }

  #down(end: (machine: MemberMachine) => void): void {
    const machine = this.#pickTarget();
    this.#crash(machine, () => end(machine));
  }

  #crash(machine: MemberMachine, end: () => void, downMs = this.#deps.options.downMs): void {
    if (!machine.isUp) return;
    end();
    this.#later(downMs, () => machine.start());
  }

  #stop(): void {
    const machine = this.#pickTarget();
    if (machine.isUp) machine.stop(() => this.restart(machine));
  }

  /** Sometimes also cuts the old leader off from the new one. */
  #transfer(): void {
    const { members, random } = this.#deps;
    const from = this.#pickTarget();
    const to = pick(random, members);
    from.process?.node.transferLeadership(to === from ? undefined : to.id);
    if (to === from || !chance(random, 1 / 2)) return;
    this.#later(TRANSFER_CUT_MS, () => this.#cut(to, from));
  }

  /** Requests a membership change from a member that considers itself the leader, valid for that member's view. */
  #change(kind: MembershipChange["kind"]): void {
    const { members, random, trace } = this.#deps;
    const leaders = members.filter(({ process }) => process?.node.status().role === "leader");
    const node = leaders.length === 0 ? undefined : pick(random, leaders).process?.node;
    if (node === undefined) return;
    const { voters, learners } = node.status().membership;
    const isEligible = ({ id }: MemberMachine): boolean => {
      if (kind === "promote") return learners.includes(id);
      return (voters.includes(id) || learners.includes(id)) === (kind === "remove");
    };
    const eligible = members.filter(isEligible);
    if (eligible.length === 0) return;
    const { id, name } = pick(random, eligible);
    const contact = { raftAddress: addressOf(name), apiAddress: name };
    trace.line(name, `asked to ${kind}`);
    node.changeMembership(kind === "add-learner" ? { kind, id, contact } : { kind, id }).then(
      (membership) => trace.line(name, `done: ${kind}`, () => membership),
      (error: unknown) => trace.line(name, `not done: ${kind}`, () => String(error)),
    );
  }

  #rollBackDisk(): void {
    const machine = this.rollback.inject();
    if (machine !== null) this.#later(this.#deps.options.downMs, () => machine.start());
  }

  #failDisk(machine: MemberMachine): void {
    const operation = pick(this.#deps.random, ["write", "sync"] as const);
    this.#deps.trace.line(machine.name, "the disk is about to fail", () => ({ operation }));
    machine.hasDiskFaults = true;
    machine.disk.clearFailures();
    machine.disk.failNext(operation);
  }

  #fillDisk(machine: MemberMachine): void {
    this.#deps.trace.line(machine.name, "the disk is full");
    machine.hasDiskFaults = true;
    machine.disk.setFaults({ capacityBytes: 0 });
    this.#later(this.#deps.options.cutMs, () =>
      machine.disk.setFaults({ capacityBytes: Number.POSITIVE_INFINITY }),
    );
  }

  #hangDisk(machine: MemberMachine): void {
    this.#deps.trace.line(machine.name, "the disk hangs");
    machine.disk.stall();
    this.#later(this.#deps.options.cutMs, () => machine.disk.resume());
  }

  #isolate(machine: MemberMachine): void {
    for (const other of this.#deps.members) if (other !== machine) this.#cutBothWays(machine, other);
  }

  #split(): void {
    const { members, random } = this.#deps;
    const sides = members.map(() => chance(random, 1 / 2));
    for (const [i, one] of members.entries()) {
      for (const [k, other] of members.entries())
        if (i < k && sides[i] !== sides[k]) this.#cutBothWays(one, other);
    }
  }

  #cutOneWay(): void {
    const { members, random } = this.#deps;
    const one = this.#pickTarget();
    const other = pick(random, members);
    if (chance(random, 1 / 2)) this.#cut(one, other);
    else this.#cut(other, one);
  }

  #cutBothWays(one: MemberMachine, other: MemberMachine): void {
    this.#cut(one, other);
    this.#cut(other, one);
  }

  #cut(from: MemberMachine, to: MemberMachine): void {
    const { network, trace, options } = this.#deps;
    if (from === to) return;
    trace.line("network", `cut ${from.name} to ${to.name}`);
    network.cut(from.name, to.name);
    this.#later(options.cutMs, () => {
      trace.line("network", `restored ${from.name} to ${to.name}`);
      network.restore(from.name, to.name);
    });
  }

  #slowPath(): void {
    const { network, random, options } = this.#deps;
    const from = this.#pickTarget();
    const to = this.#pickTarget();
    network.slow(from.name, to.name, between(random, 10, 200));
    this.#later(options.cutMs, () => network.slow(from.name, to.name, 1));
  }

  #stepClock(machine: MemberMachine): void {
    const { random, options } = this.#deps;
    const max = Math.max(10, options.clockOffsetMsMax);
    machine.oscillator.wallOffsetMs += below(random, 2 * max + 1) - max;
  }
}

/** Schedules restarts after the fault phase has ended. */
const AFTER_FAULT_PHASE: Incarnation = { name: "restart", alive: true };
