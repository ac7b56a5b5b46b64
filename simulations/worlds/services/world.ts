// The services world: an active and a standby services process keep apps running while a user deploys and faults are
// injected. After healing, exactly the desired instances must be running.
import { between, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { HistoryEntry } from "../../../src/master/types.ts";
import { findStore } from "../../../src/state/stores.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { Range } from "../../../src/testkit/virtual/sim-disk.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { ServiceInstances } from "../../checkers/services.ts";
import { scheduleFaults } from "../../faults/schedule.ts";
import type { SimOptions } from "../cluster/options.ts";
import type { Printer, RunResult } from "../cluster/world.ts";
import { FrameworkWorld, named } from "../framework-world.ts";
import { ServicesMachine, STORE_NAME } from "./machine.ts";
import { RELEASE, User } from "./user.ts";

/** Mean interval between pauses of a services process. */
const PAUSED_EVERY_MS = 10_000;
const PAUSE_MS: Range = { low: 1_000, high: 15_000 };
/** How long the desired state must then remain stable. */
const STABLE_TICKS = 2_000;

export class ServicesWorld extends FrameworkWorld {
  readonly machines: readonly ServicesMachine[];
  readonly instances = new ServiceInstances();
  readonly user: User;
  readonly #pauses: Incarnation = { name: "pauses", alive: true };
  readonly #pauseCounts = new Map<"paused", number>();

  constructor(options: SimOptions, print: Printer | null = null) {
    super(options, print);
    const { loop, trace, environment } = this;
    const machines = named("s", options.frameworks, (name) => new ServicesMachine(name, environment));
    for (const machine of machines) this.frameworks.push(machine);
    this.machines = machines;
    this.user = new User({ loop, trace, machines, random: seededRandom(`${options.seed} user`) });
  }

  async run(): Promise<RunResult> {
    await this.boot();
    this.user.start();
    this.startFaults();
    this.#schedulePauses();
    await this.runFor(this.options.ticks);
    this.#pauses.alive = false;
    this.user.stop();
    this.heal();
    const whyNot = (): string | null => this.#whyNotConverged();
    await this.until(
      "services",
      whyNot,
      this.options.convergenceTicks,
      "the services did not reach the desired state",
    );
    await this.runFor(STABLE_TICKS);
    await this.until("services", whyNot, 0, "the services did not stay in the desired state");
    const pauses = Object.fromEntries(this.#pauseCounts);
    return this.result({ launched: this.instances.started, changes: this.user.changes, ...pauses });
  }

  protected committed(entry: HistoryEntry): void {
    this.instances.committed(entry);
  }

  protected containerStarted(container: SimContainer): void {
    this.instances.containerStarted(container);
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
    const why = this.operator.whyNotDone() ?? this.user.whyNotDone();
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
}
