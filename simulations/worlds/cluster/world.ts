// The cluster world: a whole cluster in one process, in virtual time. A run has three phases. In the fault phase, only
// safety is checked. Then a core is healed and must converge while the rest stays broken. Finally everything is healed
// and must converge.

import { describeEvent } from "../../../src/debugger/describe.ts";
import { seededRandom } from "../../../src/kernel/random.ts";
import { ENTRY_BYTES_MAX } from "../../../src/raft/index.ts";
import { Moments } from "../../../src/testkit/faults/moments.ts";
import { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import type { ClusterEnvironment, Machine } from "../../../src/testkit/machines/machine.ts";
import { LOG_DIRECTORY, MasterMachine } from "../../../src/testkit/machines/master-machine.ts";
import { EventLoop, type Incarnation, type LoopWatcher } from "../../../src/testkit/virtual/event-loop.ts";
import { SimNetwork } from "../../../src/testkit/virtual/sim-network.ts";
import type { ContainerObserver } from "../../../src/testkit/virtual/sim-runtime.ts";
import { Trace } from "../../../src/testkit/virtual/trace.ts";
import { Counter } from "../../actors/counter.ts";
import { Drainer } from "../../actors/drainer.ts";
import type { FrameworkObserver } from "../../actors/framework/framework.ts";
import { FrameworkMachine } from "../../actors/framework/machine.ts";
import { checkOwnReservations } from "../../actors/framework/operations.ts";
import { Operator } from "../../actors/operator.ts";
import { Reader } from "../../actors/reader.ts";
import { Reserver } from "../../actors/reserver.ts";
import { WeightUpdater } from "../../actors/weight-updater.ts";
import { checkAccepted } from "../../checkers/acknowledged.ts";
import { checkHistory } from "../../checkers/archived-history.ts";
import { CheckFailure } from "../../checkers/check.ts";
import { ClusterTime } from "../../checkers/cluster-clock.ts";
import { checkInactiveAgents } from "../../checkers/inactive-agents.ts";
import { checkExit, checkResponse, toCheckFailure } from "../../checkers/masters-stay-up.ts";
import { NoStarvation } from "../../checkers/no-starvation.ts";
import { checkLaunches, checkNoneLost, checkStart, checkState } from "../../checkers/nothing-twice.ts";
import { checkQuotaLimits } from "../../checkers/quota-limits.ts";
import { CommittedLog } from "../../checkers/raft/committed-log.ts";
import { LogMatching } from "../../checkers/raft/log-matching.ts";
import { OneLeader } from "../../checkers/raft/one-leader.ts";
import { RaftWire } from "../../checkers/raft/wire.ts";
import { SameState } from "../../checkers/same-state.ts";
import { skippedPassChecker } from "../../checkers/state/check-queue-index.ts";
import { TaskLedger } from "../../checkers/task-ledger.ts";
import { checkOutcomes, checkRemoval, checkSignal, checkStatus } from "../../checkers/tasks-outlive.ts";
import { VolumeData } from "../../checkers/volumes.ts";
import { type FaultContext, Faults } from "../../faults/cluster-faults.ts";
import { coreTicks, healAll, healCore, mayHaveCore, pickCore } from "../../faults/healing.ts";
import { Verdict } from "../verdict.ts";
import { agentMachineOptions } from "./agent-options.ts";
import { CoreConvergence, strandedTasks, whyNotConverged } from "./convergence.ts";
import { type SimOptions, TICK_MS } from "./options.ts";

export interface RunResult {
  readonly failure: CheckFailure | null;
  /** Tick at which the run ended. */
  readonly tick: number;
  /** The trace hash. */
  readonly hash: string;
  readonly events: number;
  readonly interrupted: boolean;
  readonly counts: Readonly<Record<string, number>>;
  /** How often each situation arose that the world is meant to cover. */
  readonly situations?: Readonly<Record<string, number>>;
}

/** Prints one line of the trace. */
export type Printer = (tick: number, source: string, message: string, details: () => unknown) => void;

/** Upper bound on the size of a frame between members. */
const FRAME_BYTES_MAX = 2 * ENTRY_BYTES_MAX;
const TICK_US = TICK_MS * 1_000;
const BOOTSTRAP_TICKS_MAX = 3_000;
/** Interval for comparing the members' states and checking invariants. */
const SAMPLE_TICKS = 500;
/** Full states are compared again only after the log has grown by this factor, which bounds the total cost. */
const COMPARE_GROWTH = 1.2;
const COMPARE_EVENTS_MIN = 50;
/**
 * The delay before fairness is checked after healing, and the length of that check beyond the optimistic offer
 * threshold.
 */
const SETTLING_TICKS = 2_000;
const FAIRNESS_MS = 60_000;
/** Polling interval for convergence. */
const POLL_TICKS = 50;

export class World {
  readonly options: SimOptions;
  readonly loop = new EventLoop();
  readonly #moments = new Moments(this.loop);
  readonly trace: Trace;
  readonly network: SimNetwork;
  readonly masters: readonly MasterMachine[];
  readonly agents: readonly AgentMachine[];
  readonly frameworks: readonly FrameworkMachine[];
  readonly ledger = new TaskLedger();
  readonly #volumeData = new VolumeData();
  readonly replayed: SameState;
  readonly log: CommittedLog;
  readonly leaders = new OneLeader();
  readonly #noStarvation = new NoStarvation();
  readonly #clusterTime = new ClusterTime();
  readonly #faults: Faults;
  readonly #faultContext: FaultContext;
  readonly #operator: Operator;
  readonly #reader: Reader;
  readonly #counter: Counter;
  readonly #weightUpdater: WeightUpdater | null;
  readonly #drainer: Drainer | null;
  readonly #reserver: Reserver | null;
  readonly #byName: ReadonlyMap<string, MasterMachine>;
  readonly #life: Incarnation = { name: "world", alive: true };
  readonly #verdict: Verdict = new Verdict(this.loop);
  #compareAfterEvents = 0;

  constructor(options: SimOptions, print: Printer | null = null) {
    const { seed, masters, agents, frameworks } = options;
    this.options = options;
    this.trace = new Trace(
      print === null ? null : (source, message, details) => print(this.tick(), source, message, details),
    );
    const { loop, trace } = this;
    this.network = new SimNetwork({ loop, trace, random: seededRandom(`${seed} network`), options });
    this.replayed = new SameState(options.snapshotIntervalEntries);
    this.log = new CommittedLog((entry) => {
      for (const event of entry.events)
        trace.line("log", `${entry.index} ${event.kind}`, () => describeEvent(event));
      checkLaunches(this.ledger, entry);
      this.ledger.committed(entry);
      this.replayed.committed(entry);
      checkQuotaLimits(this.replayed.state, entry);
      checkInactiveAgents(this.replayed.state, entry);
      this.#noStarvation.committed(this.replayed.state, entry, this.#ms());
      this.#clusterTime.committed(entry, this.#ms());
    });
    const environment = this.#environment();
    this.masters = times(masters, (i) => new MasterMachine(`m${i + 1}`, environment));
    this.agents = times(
      agents,
      (i) =>
        new AgentMachine(`a${i + 1}`, environment, agentMachineOptions(options, this.#containerObserver())),
    );
    this.frameworks = times(
      frameworks,
      (i) => new FrameworkMachine(i + 1, environment, options, this.#frameworkObserver()),
    );
    this.#byName = new Map(this.masters.map((machine) => [machine.name, machine]));
    const shared = { loop, trace, masters: this.masters, ledger: this.ledger };
    this.#operator = new Operator({ ...shared, random: seededRandom(`${seed} operator`) });
    this.#reader = new Reader({ ...shared, random: seededRandom(`${seed} reader`) });
    this.#counter = new Counter({
      ...shared,
      random: seededRandom(`${seed} counter`),
      failed: (error) => this.#verdict.fail(toCheckFailure("checker", error)),
    });
    const { drainEveryMs } = options;
    const drainer = seededRandom(`${seed} drainer`);
    this.#drainer =
      drainEveryMs === null ? null : new Drainer({ ...shared, random: drainer, everyMs: drainEveryMs });
    const { weightsEveryMs: everyMs } = options;
    this.#weightUpdater =
      everyMs === null
        ? null
        : new WeightUpdater({ ...shared, random: seededRandom(`${seed} reweigher`), everyMs });
    this.#reserver =
      options.operationsEveryMs === null
        ? null
        : new Reserver({
            ...shared,
            random: seededRandom(`${seed} reserver`),
            everyMs: options.operationsEveryMs,
          });
    this.#faultContext = {
      ...shared,
      moments: this.#moments,
      options,
      operator: this.#operator,
      network: this.network,
      random: seededRandom(`${seed} faults`),
      agents: this.agents,
      frameworks: this.frameworks,
    };
    this.#faults = new Faults(this.#faultContext);
    this.#watchMembers();
  }

  tick(): number {
    return Math.floor(this.loop.now / TICK_US);
  }

  /** Stops the run soon and marks its result as interrupted. */
  interrupt(): void {
    this.#verdict.interrupt();
  }

  async run(): Promise<RunResult> {
    this.#boot();
    if (!this.options.faultsDuringBootstrap) await this.#bootstrap();
    this.#faults.start();
    await this.#runUntil(this.tick() + this.options.ticks);
    this.#faults.stop();
    this.#counter.stop();
    this.#weightUpdater?.stop();
    this.#drainer?.stop();
    this.#reserver?.stop();
    if (!this.#verdict.isDone() && !this.#operator.isReplacing() && mayHaveCore(this)) await this.#healCore();
    if (!this.#verdict.isDone()) await this.#checkFairness();
    if (!this.#verdict.isDone()) await this.#converge();
    if (!this.#verdict.isDone()) this.#verdict.guard(() => this.#checkEnd());
    if (!this.#verdict.isDone()) await this.#checkHistories();
    return this.#result();
  }

  #boot(): void {
    const random = seededRandom(`${this.options.seed} boot`);
    for (const machine of [...this.masters, ...this.agents, ...this.frameworks]) {
      this.loop.schedule(random.uint32() % 1_000_000, this.#life, () => machine.start());
    }
    if (this.options.checksReads) this.#reader.start();
    if (this.options.usesStore) this.#counter.start();
    this.#weightUpdater?.start();
    this.#drainer?.start();
    this.#reserver?.start();
    this.#sample();
  }

  /** Bootstrap needs all initial members, so with faults from the start it may take the whole run. */
  async #bootstrap(): Promise<void> {
    const whyNot = (): string | null => (this.log.highest > 0 ? null : "nothing is committed");
    await this.#until(whyNot, BOOTSTRAP_TICKS_MAX, "the cluster failed to bootstrap without faults");
  }

  #sample(): void {
    this.loop.schedule(SAMPLE_TICKS * TICK_US, this.#life, () => {
      this.#verdict.guard(() => this.#compareStates());
      this.#verdict.guard(() => this.#volumeData.observe(this.agents));
      this.#sample();
    });
  }

  #compareStates(): void {
    const { state } = this.replayed;
    if (state.eventCount < this.#compareAfterEvents) return;
    this.#compareAfterEvents = Math.ceil(state.eventCount * COMPARE_GROWTH) + COMPARE_EVENTS_MIN;
    checkState(state);
    for (const { name, master } of this.masters) if (master !== null) this.replayed.compare(name, master);
  }

  async #healCore(): Promise<void> {
    const core = pickCore(this.#faultContext.random, this);
    healCore(this.#faultContext, core);
    const watch = new CoreConvergence(core);
    await this.#until(
      () => watch.whyNotConverged(),
      coreTicks(this.options),
      "the healed core did not converge",
    );
  }

  /** Heals everything and checks that no framework is starved while the workload continues. */
  async #checkFairness(): Promise<void> {
    const { optimisticAfterMs } = this.options.policy;
    if (optimisticAfterMs === null) return;
    healAll(this.#faultContext);
    await this.#runUntil(this.tick() + SETTLING_TICKS);
    this.#noStarvation.watch();
    const end = this.tick() + (FAIRNESS_MS + optimisticAfterMs) / TICK_MS;
    while (!this.#verdict.isDone() && this.tick() < end) {
      await this.#runUntil(this.tick() + POLL_TICKS);
      const hasLeader = this.masters.some(({ master }) => {
        const status = master?.status();
        return status?.ready === true && status.commitIndex === status.lastIndex;
      });
      this.#verdict.guard(() => this.#noStarvation.observe(this.replayed.state, this.#ms(), hasLeader));
    }
  }

  #ms(): number {
    return this.loop.now / 1_000;
  }

  async #converge(): Promise<void> {
    healAll(this.#faultContext);
    for (const framework of this.frameworks) framework.drain();
    const why = (): string | null =>
      this.#operator.whyNotDone() ?? this.#drainer?.whyNotDone(this.replayed.state) ?? whyNotConverged(this);
    await this.#until(why, this.options.convergenceTicks, "the healed cluster did not converge");
  }

  /** Runs until `whyNot` returns null. @param ticks the timeout */
  async #until(whyNot: () => string | null, ticks: number, message: string): Promise<void> {
    const limit = this.tick() + ticks;
    let why: string | null = "";
    while (!this.#verdict.isDone() && why !== null) {
      await this.#runUntil(this.tick() + POLL_TICKS);
      why = whyNot();
      if (why !== null && this.tick() >= limit)
        this.#verdict.fail(new CheckFailure("convergence", message, { why }));
    }
  }

  /** Inspects the Raft messages between members. */
  #watchMembers(): void {
    const wire = new RaftWire(FRAME_BYTES_MAX);
    const matching = new LogMatching();
    this.network.watch = (from, to, frame) => {
      if (!this.#byName.has(from) || !this.#byName.has(to)) return;
      this.#verdict.guard(() => {
        wire.arrived(from, to, frame);
        matching.arrived(from, to, frame);
      });
    };
  }

  #checkEnd(): void {
    for (const { name, master } of this.masters) {
      const same = master !== null && this.replayed.compare(name, master);
      if (!same)
        throw new CheckFailure("same-state", "a member does not match the log after convergence", { name });
    }
    checkState(this.replayed.state);
    checkNoneLost(this.ledger, strandedTasks(this));
    checkOutcomes(this.ledger);
    this.#volumeData.observe(this.agents);
    if (this.options.checksReads) this.#reader.check();
    this.#counter.check(this.replayed.state);
    this.#weightUpdater?.check(this.replayed.state);
    this.#reserver?.check(this.replayed.state);
    for (const { store } of this.frameworks) checkOwnReservations(this.replayed.state, store.reservations);
  }

  async #checkHistories(): Promise<void> {
    const { log, options } = this;
    for (const { name: self, disk, hadDiskFailure: hasFailed } of this.masters) {
      const environment = {
        self,
        directory: LOG_DIRECTORY,
        log,
        archive: options.archive,
        hadDiskFailure: hasFailed,
      };
      try {
        await checkHistory({ ...environment, disk: disk.inspect() });
      } catch (error) {
        this.#verdict.fail(toCheckFailure("checker", error));
      }
    }
  }

  #runUntil(tick: number): Promise<void> {
    return this.loop.run(tick * TICK_US, this.#watcher());
  }

  #watcher(): LoopWatcher {
    return {
      before: ({ at, life }) => this.trace.event(at, life.name),
      after: ({ name }) => this.#verdict.guard(() => this.#observe(name)),
      failed: (error, life) => this.#verdict.fail(toCheckFailure(life.name, error)),
    };
  }

  #observe(name: string): void {
    const machine = this.#byName.get(name);
    const { life, master } = machine ?? {};
    if (machine === undefined || life == null || master == null) return;
    if (machine.roleChanged) this.leaders.observe(master.status(), this.log.highest);
    machine.roleChanged = false;
    this.log.observe(name, life, master.raft);
  }

  #environment(): ClusterEnvironment {
    const { options, loop, network, trace } = this;
    return {
      moments: this.#moments,
      options,
      loop,
      network,
      trace,
      onTerminating: ({ name }) => this.#verdict.guard(() => this.#observe(name)),
      onUnexpectedExit: (machine, reason) => this.#onUnexpectedExit(machine, reason),
      onPassSkipped: skippedPassChecker(),
    };
  }

  #onUnexpectedExit(machine: Machine, reason: string): void {
    this.trace.line(machine.name, `ended: ${reason}`);
    this.#verdict.guard(() => checkExit(machine, reason));
    this.#faults.restart(machine);
  }

  #containerObserver(): ContainerObserver {
    const { agentCpus, agentMem } = this.options;
    const size = { cpuMillis: agentCpus * 1_000, memoryBytes: agentMem * 1_024 * 1_024 };
    return {
      started: (container) =>
        this.#verdict.guard(() => {
          this.trace.line(container.machine, `started ${container.taskId}`);
          const machine = this.agents.find(({ name }) => name === container.machine);
          if (machine !== undefined) checkStart(this.ledger, container, machine.runtime, size);
        }),
      signalled: (container) => this.#verdict.guard(() => checkSignal(this.ledger, container)),
      ended: (container, cause) => {
        this.trace.line(container.machine, `ended ${container.taskId} ${cause} ${container.waitStatus}`);
        const task = this.ledger.of(container.frameworkId, container.taskId);
        if (cause === "power") task.lostPower = true;
      },
      removed: (container) => this.#verdict.guard(() => checkRemoval(container)),
    };
  }

  #frameworkObserver(): FrameworkObserver {
    const { ledger } = this;
    return {
      onKillRequest: (frameworkId, taskId) => {
        ledger.of(frameworkId, taskId).killRequested = true;
      },
      onTeardown: (frameworkId) => void ledger.tornDown.add(frameworkId),
      onDuplicateAccept: (frameworkId, taskIds) => {
        for (const taskId of taskIds) ledger.of(frameworkId, taskId).repeated = true;
      },
      onLaunch: (frameworkId, taskIds) => this.#reader.onLaunch(frameworkId, taskIds),
      onLaunchAccepted: (frameworkId, taskIds) => {
        this.#reader.onLaunchAccepted(taskIds);
        this.#verdict.guard(() => checkAccepted(ledger, frameworkId, taskIds));
      },
      onResponse: (call, status, body) => this.#verdict.guard(() => checkResponse(call, status, body)),
      status: (frameworkId, status, isPartitionAware) => {
        this.trace.line(frameworkId, `told ${status.task_id.value} ${status.state}`, () => status.reason);
        this.#verdict.guard(() => checkStatus(ledger, frameworkId, status, isPartitionAware));
      },
    };
  }

  #result(): RunResult {
    const launched = [...this.ledger.tasks.values()].filter(({ launchedAt }) => launchedAt !== null);
    return {
      failure: this.#verdict.failure,
      tick: this.tick(),
      hash: this.trace.hash(),
      events: this.loop.events,
      interrupted: this.#verdict.interrupted,
      counts: {
        committed: this.log.highest,
        terms: this.leaders.terms(),
        launched: launched.length,
        comparisons: this.replayed.comparisons,
        starvationChecks: this.#noStarvation.checks,
        operatorOperations: this.#reserver?.done ?? 0,
        ...Object.fromEntries(this.#faults.counts),
      },
    };
  }
}

function times<Item>(count: number, make: (i: number) => Item): readonly Item[] {
  return Array.from({ length: count }, (_, i) => make(i));
}
