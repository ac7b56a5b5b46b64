// The base of the worlds that run SDK frameworks: masters, agents, an operator and the cluster world's faults.

import { describeEvent } from "../../src/debugger/describe.ts";
import { seededRandom } from "../../src/kernel/random.ts";
import type { HistoryEntry } from "../../src/master/types.ts";
import { Moments } from "../../src/testkit/faults/moments.ts";
import { AgentMachine, type AgentMachineOptions } from "../../src/testkit/machines/agent-machine.ts";
import type { ClusterEnvironment, Machine } from "../../src/testkit/machines/machine.ts";
import { MasterMachine } from "../../src/testkit/machines/master-machine.ts";
import { EventLoop, type LoopWatcher } from "../../src/testkit/virtual/event-loop.ts";
import { SimNetwork } from "../../src/testkit/virtual/sim-network.ts";
import type { ContainerObserver, SimContainer } from "../../src/testkit/virtual/sim-runtime.ts";
import { Trace } from "../../src/testkit/virtual/trace.ts";
import { Operator } from "../actors/operator.ts";
import { CheckFailure } from "../checkers/check.ts";
import { checkExit, toCheckFailure } from "../checkers/masters-stay-up.ts";
import { CommittedLog } from "../checkers/raft/committed-log.ts";
import { skippedPassChecker } from "../checkers/state/check-queue-index.ts";
import { type FaultContext, Faults } from "../faults/cluster-faults.ts";
import { healAll } from "../faults/healing.ts";
import { agentMachineOptions } from "./cluster/agent-options.ts";
import { type SimOptions, TICK_MS } from "./cluster/options.ts";
import type { Printer, RunResult } from "./cluster/world.ts";
import { Verdict } from "./verdict.ts";

const TICK_US = TICK_MS * 1_000;
const BOOTSTRAP_TICKS_MAX = 3_000;
const POLL_TICKS = 100;

type AgentOptionsOf = (options: SimOptions, observer: ContainerObserver, name: string) => AgentMachineOptions;

export abstract class FrameworkWorld {
  readonly options: SimOptions;
  readonly loop = new EventLoop();
  readonly masters: readonly MasterMachine[];
  readonly agents: readonly AgentMachine[];
  protected readonly trace: Trace;
  protected readonly environment: ClusterEnvironment;
  protected readonly operator: Operator;
  protected readonly verdict: Verdict = new Verdict(this.loop);
  /** The subclass adds its machines before `boot`. */
  protected readonly frameworks: Machine[] = [];
  protected readonly log: CommittedLog;
  readonly #faultContext: FaultContext;
  readonly #faults: Faults;

  constructor(
    options: SimOptions,
    print: Printer | null = null,
    agentOptions: AgentOptionsOf = agentMachineOptions,
  ) {
    const { seed } = options;
    const { loop } = this;
    const trace = new Trace(print === null ? null : (...line) => print(this.tick(), ...line));
    const network = new SimNetwork({ loop, trace, random: seededRandom(`${seed} network`), options });
    const moments = new Moments(loop);
    const environment: ClusterEnvironment = {
      moments,
      options,
      loop,
      network,
      trace,
      onTerminating: ({ name }) => this.verdict.guard(() => this.#observe(name)),
      onUnexpectedExit: (machine, reason) => this.#onUnexpectedExit(machine, reason),
      onPassSkipped: skippedPassChecker(),
    };
    this.options = options;
    this.trace = trace;
    this.environment = environment;
    this.log = new CommittedLog((entry) => {
      for (const event of entry.events)
        trace.line("log", `${entry.index} ${event.kind}`, () => describeEvent(event));
      this.committed(entry);
    });
    this.masters = named("m", options.masters, (name) => new MasterMachine(name, environment));
    this.agents = named(
      "a",
      options.agents,
      (name) => new AgentMachine(name, environment, agentOptions(options, this.#observer(), name)),
    );
    const { masters, agents, frameworks } = this;
    const shared = { loop, trace, masters };
    this.operator = new Operator({ ...shared, random: seededRandom(`${seed} operator`) });
    this.#faultContext = {
      ...shared,
      moments,
      options,
      network,
      agents,
      operator: this.operator,
      frameworks,
      random: seededRandom(`${seed} faults`),
    };
    this.#faults = new Faults(this.#faultContext);
  }

  tick(): number {
    return Math.floor(this.loop.now / TICK_US);
  }

  /** Stops the run soon and marks its result as interrupted. */
  interrupt(): void {
    this.verdict.interrupt();
  }

  protected abstract committed(entry: HistoryEntry): void;
  protected abstract containerStarted(container: SimContainer): void;
  protected containerSignalled(_container: SimContainer): void {}

  protected async boot(): Promise<void> {
    for (const machine of [...this.masters, ...this.agents, ...this.frameworks]) machine.start();
    const whyNot = (): string | null => (this.log.highest > 0 ? null : "nothing is committed");
    await this.until(
      "convergence",
      whyNot,
      BOOTSTRAP_TICKS_MAX,
      "the cluster failed to bootstrap without faults",
    );
  }

  protected startFaults(): void {
    this.#faults.start();
  }

  protected heal(): void {
    this.#faults.stop();
    healAll(this.#faultContext);
  }

  /** Runs until `whyNot` returns null. @param ticks the timeout */
  protected async until(
    checker: string,
    whyNot: () => string | null,
    ticks: number,
    message: string,
  ): Promise<void> {
    const limit = this.tick() + ticks;
    for (let why = whyNot(); why !== null && !this.verdict.isDone(); why = whyNot()) {
      if (this.tick() >= limit) this.verdict.fail(new CheckFailure(checker, message, { why }));
      else await this.runFor(POLL_TICKS);
    }
  }

  protected async runFor(ticks: number): Promise<void> {
    if (!this.verdict.isDone()) await this.loop.run((this.tick() + ticks) * TICK_US, this.#watcher());
  }

  #watcher(): LoopWatcher {
    return {
      before: ({ at, life }) => this.trace.event(at, life.name),
      after: ({ name }) => this.verdict.guard(() => this.#observe(name)),
      failed: (error, life) => this.verdict.fail(toCheckFailure(life.name, error)),
    };
  }

  #observe(name: string): void {
    const { life, master } = this.masters.find((machine) => machine.name === name) ?? {};
    if (life != null && master != null) this.log.observe(name, life, master.raft);
  }

  #observer(): ContainerObserver {
    return {
      started: (container) => {
        this.trace.line(container.machine, `started ${container.taskId}`);
        this.verdict.guard(() => this.containerStarted(container));
      },
      signalled: (container) => this.verdict.guard(() => this.containerSignalled(container)),
      ended: ({ machine, taskId }, cause) => this.trace.line(machine, `ended ${taskId} ${cause}`),
      removed: () => undefined,
    };
  }

  #onUnexpectedExit(machine: Machine, reason: string): void {
    this.trace.line(machine.name, `ended: ${reason}`);
    this.verdict.guard(() => checkExit(machine, reason));
    this.#faults.restart(machine);
  }

  protected result(counts: RunResult["counts"]): RunResult {
    return {
      failure: this.verdict.failure,
      tick: this.tick(),
      hash: this.trace.hash(),
      events: this.loop.events,
      interrupted: this.verdict.interrupted,
      counts: {
        committed: this.log.highest,
        terms: Math.max(0, ...this.masters.map(({ master }) => master?.status().term ?? 0)),
        ...counts,
        ...Object.fromEntries(this.#faults.counts),
      },
    };
  }
}

export function named<Item>(letter: string, count: number, make: (name: string) => Item): readonly Item[] {
  return Array.from({ length: count }, (_, i) => make(`${letter}${i + 1}`));
}
