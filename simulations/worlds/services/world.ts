// The services world: an active and a standby services process keep apps running while a user deploys and faults are
// injected. After healing, exactly the desired instances must be running.
import { describeEvent } from "../../../src/debugger/describe.ts";
import { between, pick, seededRandom } from "../../../src/kernel/random.ts";
import { findStore } from "../../../src/state/stores.ts";
import { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import type { ClusterEnvironment, Machine } from "../../../src/testkit/machines/machine.ts";
import { MasterMachine } from "../../../src/testkit/machines/master-machine.ts";
import { EventLoop, type Incarnation, type LoopWatcher } from "../../../src/testkit/virtual/event-loop.ts";
import type { Range } from "../../../src/testkit/virtual/sim-disk.ts";
import { SimNetwork } from "../../../src/testkit/virtual/sim-network.ts";
import type { ContainerObserver, SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { Trace } from "../../../src/testkit/virtual/trace.ts";
import { Operator } from "../../actors/operator.ts";
import { CheckFailure } from "../../checkers/check.ts";
import { checkExit, toCheckFailure } from "../../checkers/masters-stay-up.ts";
import { CommittedLog } from "../../checkers/raft/committed-log.ts";
import { ServiceInstances } from "../../checkers/services.ts";
import { type FaultContext, Faults } from "../../faults/cluster-faults.ts";
import { healAll } from "../../faults/healing.ts";
import { scheduleFaults } from "../../faults/schedule.ts";
import { agentMachineOptions } from "../cluster/agent-options.ts";
import { type SimOptions, TICK_MS } from "../cluster/options.ts";
import type { Printer, RunResult } from "../cluster/world.ts";
import { Verdict } from "../verdict.ts";
import { ServicesMachine, STORE_NAME } from "./machine.ts";
import { RELEASE, User } from "./user.ts";

const TICK_US = TICK_MS * 1_000;
const BOOTSTRAP_TICKS_MAX = 3_000;
const POLL_TICKS = 100;
/** Mean interval between pauses of a services process. */
const PAUSED_EVERY_MS = 10_000;
const PAUSE_MS: Range = { low: 1_000, high: 15_000 };
/** How long the desired state must then remain stable. */
const STABLE_TICKS = 2_000;

export class ServicesWorld {
  readonly options: SimOptions;
  readonly loop = new EventLoop();
  readonly masters: readonly MasterMachine[];
  readonly agents: readonly AgentMachine[];
  readonly machines: readonly ServicesMachine[];
  readonly instances = new ServiceInstances();
  readonly user: User;
  readonly #trace: Trace;
  readonly #log: CommittedLog;
  readonly #operator: Operator;
  readonly #faultContext: FaultContext;
  readonly #faults: Faults;
  readonly #verdict: Verdict = new Verdict(this.loop);
  readonly #pauses: Incarnation = { name: "pauses", alive: true };
  readonly #pauseCounts = new Map<"paused", number>();

  constructor(options: SimOptions, print: Printer | null = null) {
    const { seed } = options;
    const { loop } = this;
    const trace = new Trace(print === null ? null : (...line) => print(this.tick(), ...line));
    const network = new SimNetwork({ loop, trace, random: seededRandom(`${seed} network`), options });
    const environment: ClusterEnvironment = {
      ...{ options, loop, network, trace },
      onTerminating: ({ name }) => this.#verdict.guard(() => this.#observe(name)),
      onUnexpectedExit: (machine, reason) => this.#onUnexpectedExit(machine, reason),
    };
    this.options = options;
    this.#trace = trace;
    this.#log = new CommittedLog((entry) => {
      for (const event of entry.events)
        trace.line("log", `${entry.index} ${event.kind}`, () => describeEvent(event));
      this.instances.committed(entry);
    });
    this.masters = named("m", options.masters, (name) => new MasterMachine(name, environment));
    this.agents = named(
      "a",
      options.agents,
      (name) => new AgentMachine(name, environment, agentMachineOptions(options, this.#observer())),
    );
    this.machines = named("s", options.frameworks, (name) => new ServicesMachine(name, environment));
    const { masters, agents, machines } = this;
    const shared = { loop, trace, masters };
    this.user = new User({ loop, trace, machines, random: seededRandom(`${seed} user`) });
    this.#operator = new Operator({ ...shared, random: seededRandom(`${seed} operator`) });
    this.#faultContext = {
      ...{ ...shared, options, network, agents, operator: this.#operator },
      frameworks: machines,
      random: seededRandom(`${seed} faults`),
    };
    this.#faults = new Faults(this.#faultContext);
  }

  tick(): number {
    return Math.floor(this.loop.now / TICK_US);
  }

  /** Stops the run soon and marks its result as interrupted. */
  interrupt(): void {
    this.#verdict.interrupt();
  }

  async run(): Promise<RunResult> {
    for (const machine of [...this.masters, ...this.agents, ...this.machines]) machine.start();
    const whyNotBootstrapped = (): string | null => (this.#log.highest > 0 ? null : "nothing is committed");
    await this.#until(
      whyNotBootstrapped,
      BOOTSTRAP_TICKS_MAX,
      "the cluster failed to bootstrap without faults",
    );
    this.user.start();
    this.#faults.start();
    this.#schedulePauses();
    await this.#runFor(this.options.ticks);
    this.#faults.stop();
    this.#pauses.alive = false;
    this.user.stop();
    healAll(this.#faultContext);
    await this.#until(
      () => this.#whyNotConverged(),
      this.options.convergenceTicks,
      "the services did not reach the desired state",
    );
    await this.#runFor(STABLE_TICKS);
    await this.#until(() => this.#whyNotConverged(), 0, "the services did not stay in the desired state");
    return this.#result();
  }

  /** The pauses are long enough for the standby to take over before the paused process resumes unaware. */
  #schedulePauses(): void {
    const random = seededRandom(`${this.options.seed} pauses`);
    const pause = (): void => pick(random, this.machines).pause(between(random, PAUSE_MS.low, PAUSE_MS.high));
    const schedule = { loop: this.loop, life: this.#pauses, random, counts: this.#pauseCounts };
    scheduleFaults({ ...schedule, everyMs: { paused: PAUSED_EVERY_MS }, inject: { paused: pause } }, [
      "paused",
    ]);
  }

  #whyNotConverged(): string | null {
    const state = this.machines.find(({ services }) => services !== undefined)?.services?.state();
    if (state === undefined) return "no process is active";
    const why = this.#operator.whyNotDone() ?? this.user.whyNotDone();
    if (why !== null) return why;
    const [deployment] = state.deployments.values();
    if (deployment !== undefined) return `a deployment is in progress: ${JSON.stringify(deployment.steps)}`;
    return this.#containerMismatch() ?? this.#stateMismatch();
  }

  /** Compares the running containers with the desired state. */
  #containerMismatch(): string | null {
    const running = this.agents.flatMap(({ runtime }) => runtime.running());
    let desired = 0;
    for (const [id, { instances, release }] of this.user.desired) {
      const matches = ({ spec: { environment } }: SimContainer): boolean =>
        environment.MARATHON_APP_ID === id && environment[RELEASE] === `${release}`;
      const found = running.filter(matches).length;
      if (found !== instances)
        return `${found} instances of ${id} run in release ${release}, not ${instances}`;
      desired += instances;
    }
    return running.length === desired ? null : `${running.length - desired} instances are left over`;
  }

  /** Compares the store and the masters' tasks with the desired state. */
  #stateMismatch(): string | null {
    const state = this.masters.find(({ master }) => master?.status().ready === true)?.master?.state();
    if (state === undefined) return "no leader";
    const desired = [...this.user.desired.values()].reduce((sum, { instances }) => sum + instances, 0);
    const { entries } = findStore(state.stores, { owner: "", name: STORE_NAME }) ?? {};
    const persisted = [...(entries?.keys() ?? [])].filter((key) => key.startsWith("instance/")).length;
    if (persisted !== desired) return `the store has ${persisted} instances, not ${desired}`;
    const tasks = [...state.frameworks.values()].reduce((sum, each) => sum + each.tasks.size, 0);
    return tasks === desired ? null : `the masters know ${tasks} tasks, not ${desired}`;
  }

  /** Runs until `whyNot` returns null. @param ticks the timeout */
  async #until(whyNot: () => string | null, ticks: number, message: string): Promise<void> {
    const limit = this.tick() + ticks;
    for (let why = whyNot(); why !== null && !this.#verdict.isDone(); why = whyNot()) {
      if (this.tick() >= limit) this.#verdict.fail(new CheckFailure("services", message, { why }));
      else await this.#runFor(POLL_TICKS);
    }
  }

  async #runFor(ticks: number): Promise<void> {
    if (!this.#verdict.isDone()) await this.loop.run((this.tick() + ticks) * TICK_US, this.#watcher());
  }

  #watcher(): LoopWatcher {
    return {
      before: ({ at, life }) => this.#trace.event(at, life.name),
      after: ({ name }) => this.#verdict.guard(() => this.#observe(name)),
      failed: (error, life) => this.#verdict.fail(toCheckFailure(life.name, error)),
    };
  }

  #observe(name: string): void {
    const { life, master } = this.masters.find((machine) => machine.name === name) ?? {};
    if (life != null && master != null) this.#log.observe(name, life, master.raft);
  }

  #observer(): ContainerObserver {
    return {
      started: (container) => {
        this.#trace.line(container.machine, `started ${container.taskId}`);
        this.#verdict.guard(() => this.instances.containerStarted(container));
      },
      signalled: () => undefined,
      ended: ({ machine, taskId }, cause) => this.#trace.line(machine, `ended ${taskId} ${cause}`),
      removed: () => undefined,
    };
  }

  #onUnexpectedExit(machine: Machine, reason: string): void {
    this.#trace.line(machine.name, `ended: ${reason}`);
    this.#verdict.guard(() => checkExit(machine, reason));
    this.#faults.restart(machine);
  }

  #result(): RunResult {
    return {
      failure: this.#verdict.failure,
      tick: this.tick(),
      hash: this.#trace.hash(),
      events: this.loop.events,
      interrupted: this.#verdict.interrupted,
      counts: {
        committed: this.#log.highest,
        terms: Math.max(0, ...this.masters.map(({ master }) => master?.status().term ?? 0)),
        launched: this.instances.started,
        changes: this.user.changes,
        ...Object.fromEntries([...this.#faults.counts, ...this.#pauseCounts]),
      },
    };
  }
}

function named<Item>(letter: string, count: number, make: (name: string) => Item): readonly Item[] {
  return Array.from({ length: count }, (_, i) => make(`${letter}${i + 1}`));
}
