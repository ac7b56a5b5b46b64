// Simulates a Raft group with register clients, in one process and in virtual time. There are three phases. During
// faults, no committed data may be lost. With only a majority recovered, the leader must become stable and commit
// writes. With everything recovered, all members must converge.
import { chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import { DEFAULT_TUNING, ENTRY_OVERHEAD_BYTES } from "../../../src/raft/limits.ts";
import { EventLoop, type Incarnation, type LoopWatcher } from "../../../src/testkit/virtual/event-loop.ts";
import { SimNetwork } from "../../../src/testkit/virtual/sim-network.ts";
import { Trace } from "../../../src/testkit/virtual/trace.ts";
import { CheckFailure } from "../../checkers/check.ts";
import { History } from "../../checkers/linearizability/history.ts";
import { findViolation } from "../../checkers/linearizability/register-zones.ts";
import { checkExit, toCheckFailure } from "../../checkers/masters-stay-up.ts";
import { DeposedLeaders } from "../../checkers/raft/deposed-leaders.ts";
import { RaftLog } from "../../checkers/raft/log.ts";
import { RaftWire } from "../../checkers/raft/wire.ts";
import { TICK_MS } from "../cluster/options.ts";
import { Verdict } from "../verdict.ts";
import { RegisterClient, type RegisterHistory } from "./clients.ts";
import { RaftFaults } from "./faults.ts";
import { MemberMachine, nameOf } from "./member.ts";
import { hasFixedMembers, type RaftWorldOptions } from "./options.ts";

export interface RaftRunResult {
  readonly failure: CheckFailure | null;
  /** Tick at which the run ended. */
  readonly tick: number;
  /** A hash of the whole trace. */
  readonly hash: string;
  readonly events: number;
  readonly interrupted: boolean;
  readonly counts: Readonly<Record<string, number>>;
}

const TICK_US = TICK_MS * 1_000;
/** How often the clients' history is checked. */
const HISTORY_TICKS = 1_000;
/** How often to check that a leader without a quorum has stepped down. */
const DEPOSED_TICKS = 10;
/** Slack on the check-quorum deadline, for clock drift and tick rounding. */
const DEPOSED_MARGIN = 1.2;
/** The polling interval after recovery. */
const POLL_TICKS = 20;
/** How long a recovered majority must keep the same term. */
const STABLE_TICKS = 500;
/** The entries that it must commit meanwhile. GROWTH_TICKS_MAX limits the age of the last commit. */
const GROWTH_ENTRIES_MIN = 10;
const GROWTH_TICKS_MAX = 150;
/** The interval at which clients rotate their keys. */
const EPOCH_TICKS = 300;
/** The allowance for a frame's fields other than entries. */
const FRAME_OVERHEAD_BYTES = 4_096;

export class RaftWorld {
  readonly options: RaftWorldOptions;
  readonly loop = new EventLoop();
  readonly trace: Trace;
  readonly network: SimNetwork;
  readonly members: readonly MemberMachine[];
  readonly clients: readonly RegisterClient[];
  readonly log: RaftLog;
  readonly history: RegisterHistory = new History();
  readonly #faults: RaftFaults;
  readonly #byName: ReadonlyMap<string, MemberMachine>;
  readonly #life: Incarnation = { name: "world", alive: true };
  readonly #deposed: DeposedLeaders;
  readonly #verdict: Verdict = new Verdict(this.loop);
  #values = 0;

  constructor(
    options: RaftWorldOptions,
    print: ((tick: number, source: string, message: string, details: () => unknown) => void) | null = null,
  ) {
    const { seed } = options;
    this.options = options;
    this.trace = new Trace(
      print === null ? null : (source, message, details) => print(this.tick(), source, message, details),
    );
    const { loop, trace } = this;
    const log = new RaftLog((options.raft.uncommittedBytesMax ?? Infinity) + entryBytesOf(options));
    this.log = log;
    const { electionMaxMs, electionCeilingMs } = { ...DEFAULT_TUNING, ...options.raft };
    this.#deposed = new DeposedLeaders(
      (DEPOSED_MARGIN * Math.max(electionMaxMs, electionCeilingMs)) / TICK_MS,
    );
    this.network = new SimNetwork({ loop, trace, random: seededRandom(`${seed} network`), options });
    this.#watchWire();
    const deps = {
      options,
      loop,
      trace,
      log,
      network: this.network,
      guard: (action: () => void) => this.#verdict.guard(action),
      onElected: (machine: MemberMachine) => this.#faults.onLeaderElected(machine),
      onUnexpectedExit: (machine: MemberMachine, reason: string) => this.#onUnexpectedExit(machine, reason),
    };
    this.members = times(options.members + options.spares, (i) => new MemberMachine(nameOf(i), deps));
    this.#byName = new Map(this.members.map((machine) => [machine.name, machine]));
    this.clients = times(options.client.clients, (i) => this.#client(i));
    this.#faults = new RaftFaults({
      options,
      loop,
      trace,
      network: this.network,
      random: seededRandom(`${seed} faults`),
      members: this.members,
    });
  }

  tick(): number {
    return Math.floor(this.loop.now / TICK_US);
  }

  /** Stops the run soon and marks its result as interrupted. */
  interrupt(): void {
    this.#verdict.interrupt();
  }

  async run(): Promise<RaftRunResult> {
    await this.#bootstrap();
    const end = this.tick() + this.options.ticks;
    while (this.tick() < end && !this.#verdict.isDone()) {
      await this.#runUntil(Math.min(this.tick() + HISTORY_TICKS, end));
      this.#checkHistory();
    }
    if (!this.#verdict.isDone() && hasFixedMembers(this.options)) await this.#checkMajorityProgress();
    if (!this.#verdict.isDone()) await this.#checkConvergence();
    this.#checkHistory();
    return this.#result();
  }

  /** Bootstrap needs all initial members, so faults start only afterwards. */
  async #bootstrap(): Promise<void> {
    const random = seededRandom(`${this.options.seed} boot`);
    for (const machine of this.members) {
      this.loop.schedule(random.uint32() % 300_000, this.#life, () => machine.start());
    }
    await this.#waitForConvergence();
    if (this.#verdict.isDone()) return;
    for (const client of this.clients) client.start();
    this.#faults.start();
    this.#checkStaleLeaders();
  }

  #checkStaleLeaders(): void {
    this.loop.schedule(DEPOSED_TICKS * TICK_US, this.#life, () => {
      const up = this.members.flatMap(({ process }) => (process === null ? [] : [process.node.status()]));
      this.#verdict.guard(() => this.#deposed.observe(this.tick(), up));
      this.#checkStaleLeaders();
    });
  }

  #client(i: number): RegisterClient {
    const { options, loop, history, members } = this;
    return new RegisterClient({
      name: `c${i + 1}`,
      loop,
      history,
      members,
      random: seededRandom(`${options.seed} client ${i}`),
      options: options.client,
      nextValue: () => ++this.#values,
      epoch: () => Math.floor(this.tick() / EPOCH_TICKS),
    });
  }

  /** Checks that a recovered majority keeps committing in a stable term. */
  async #checkMajorityProgress(): Promise<void> {
    const majority = this.#majority();
    this.#faults.recoverMajority(majority);
    const start = { tick: this.tick(), committed: this.log.highest };
    let term = { value: -1, since: start.tick };
    let grown = { to: start.committed, at: start.tick };
    while (!this.#verdict.isDone()) {
      await this.#runUntil(this.tick() + POLL_TICKS);
      const at = this.tick();
      const value = Math.max(...[...majority].map(({ process }) => process?.node.status().term ?? 0));
      if (value !== term.value) term = { value, since: at };
      if (this.log.highest > grown.to) grown = { to: this.log.highest, at };
      const isStable = at - term.since >= STABLE_TICKS;
      const isProgressing =
        grown.to - start.committed >= GROWTH_ENTRIES_MIN && at - grown.at <= GROWTH_TICKS_MAX;
      if (isStable && isProgressing) return;
      if (at - start.tick >= this.options.coreTicks)
        this.#failLiveness("a recovered majority makes no progress", { isStable, isProgressing });
    }
  }

  async #checkConvergence(): Promise<void> {
    this.#faults.recoverAll();
    for (const client of this.clients) client.stop();
    await this.#waitForConvergence();
  }

  async #waitForConvergence(): Promise<void> {
    const limit = this.tick() + this.options.convergenceTicks;
    while (!this.#verdict.isDone()) {
      await this.#runUntil(this.tick() + POLL_TICKS);
      const why = this.#findDivergence();
      if (why === null) return;
      if (this.tick() >= limit) this.#failLiveness("recovered members do not converge", { why });
    }
  }

  #findDivergence(): string | null {
    const statuses = this.members.map(({ id, process }) => ({ id, status: process?.node.status() }));
    const leader = statuses.find(({ status }) => status?.ready === true)?.status;
    if (leader === undefined) return "no leader";
    const { voters, outgoing, learners } = leader.membership;
    if (outgoing.length > 0) return "a membership change is in progress";
    for (const { id, status } of statuses) {
      if (!voters.includes(id) && !learners.includes(id)) continue;
      if (status?.applied !== leader.last || status.commit !== leader.last)
        return `${id} has applied ${status?.applied}, not ${leader.last}`;
    }
    return null;
  }

  /** Picks a majority that excludes the leader half of the time, because a faulty leader can do the most harm. */
  #majority(): ReadonlySet<MemberMachine> {
    const random = seededRandom(`${this.options.seed} core`);
    // A member does not vote while its log is repaired, so the majority must do without it.
    const rest = this.members.filter((machine) => machine !== this.#faults.rollback.unrepaired);
    const majority = new Set<MemberMachine>();
    const leader = rest.findIndex(({ process }) => process?.node.status().role === "leader");
    if (leader >= 0 && rest.length === this.members.length && chance(random, 1 / 2)) rest.splice(leader, 1);
    while (majority.size * 2 <= this.members.length) {
      const machine = pick(random, rest);
      rest.splice(rest.indexOf(machine), 1);
      majority.add(machine);
    }
    return majority;
  }

  #watchWire(): void {
    const { raft } = this.options;
    const entryBytes = entryBytesOf(this.options);
    const bytes = Math.max(raft.messageBytesMax ?? 0, raft.snapshotChunkBytes ?? 0);
    const wire = new RaftWire(bytes + entryBytes + FRAME_OVERHEAD_BYTES);
    this.network.tamper = (from, to, frame) => {
      this.#verdict.guard(() => {
        if (wire.arrived(from, to, frame) === "vote") this.#voted(from);
      });
      return frame;
    };
  }

  #voted(name: string): void {
    const machine = this.#byName.get(name);
    if (machine !== undefined) this.#faults.onVote(machine);
  }

  #checkHistory(): void {
    if (this.#verdict.failure !== null) return;
    const violation = findViolation(this.history.operations());
    if (violation !== null)
      this.#verdict.fail(new CheckFailure("linearizability", violation.why, { ...violation }));
  }

  #runUntil(tick: number): Promise<void> {
    return this.loop.run(tick * TICK_US, this.#watcher());
  }

  #watcher(): LoopWatcher {
    return {
      before: ({ at, life }) => this.trace.event(at, life.name),
      after: (life) => this.#verdict.guard(() => this.#observe(life)),
      failed: (error, life) => this.#verdict.fail(toCheckFailure(life.name, error)),
    };
  }

  #observe({ name }: Incarnation): void {
    const process = this.#byName.get(name)?.process;
    if (process != null) this.log.observe(process.life, process.node);
  }

  #failLiveness(message: string, details: Readonly<Record<string, unknown>>): void {
    const members = this.members.map(({ name, process }) => {
      const { role, term, commit, last } = process?.node.status() ?? {};
      return { name, role, term, commit, last };
    });
    this.#verdict.fail(new CheckFailure("convergence", message, { ...details, members }));
  }

  #onUnexpectedExit(machine: MemberMachine, reason: string): void {
    this.trace.line(machine.name, `exited: ${reason}`);
    this.#verdict.guard(() => checkExit(machine, reason));
    this.#faults.restart(machine);
  }

  #result(): RaftRunResult {
    return {
      failure: this.#verdict.failure,
      tick: this.tick(),
      hash: this.trace.hash(),
      events: this.loop.events,
      interrupted: this.#verdict.interrupted,
      counts: {
        committed: this.log.highest,
        terms: this.log.terms(),
        operations: this.history.operations().length,
        written: this.clients.reduce((sum, { written }) => sum + written, 0),
        ...Object.fromEntries(this.#faults.counts),
      },
    };
  }
}

/** The accounted size of the largest client entry. */
function entryBytesOf({ client }: RaftWorldOptions): number {
  return client.payloadBytes.high + 64 + ENTRY_OVERHEAD_BYTES;
}

function times<Item>(count: number, make: (i: number) => Item): readonly Item[] {
  return Array.from({ length: count }, (_, i) => make(i));
}
