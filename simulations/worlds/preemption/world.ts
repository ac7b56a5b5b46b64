// The preemption world: three SDK frameworks and the services framework compete for a full cluster while their sizes
// change and faults are injected. After healing, the guarantees must be met and preemption must stop.
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { HistoryEntry } from "../../../src/master/types.ts";
import { roleCommands } from "../../../src/testkit/roles.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { Team } from "../../actors/team.ts";
import { PreemptionLog } from "../../checkers/preemption/log.ts";
import { whyNotReclaimed } from "../../checkers/preemption/reclaimed.ts";
import { scheduleFaults } from "../../faults/schedule.ts";
import { TICK_MS } from "../cluster/options.ts";
import type { Printer, RunResult } from "../cluster/world.ts";
import { FrameworkWorld } from "../framework-world.ts";
import { ServicesMachine } from "../services/machine.ts";
import { User } from "../services/user.ts";
import { BATCH_ROLE, type PreemptionOptions, SERVICES_ROLE } from "./options.ts";
import { TeamMachine } from "./team-machine.ts";

const APP = {
  role: SERVICES_ROLE,
  cpus: 1,
  upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 1 },
};
/** Covers reconnection after healing, and the backoff of demands whose offers were lost to faults. */
const SETTLE_TICKS_MAX = 18_000;
/** Preemption has stopped if there is none for this long. */
const QUIET_MS = 12_000;

export class PreemptionWorld extends FrameworkWorld {
  readonly #options: PreemptionOptions;
  readonly #teams: readonly TeamMachine[];
  readonly #user: User;
  readonly #log = new PreemptionLog();
  readonly #scaling: Incarnation = { name: "scaling", alive: true };
  #launched = 0;
  #instances = 0;

  constructor(options: PreemptionOptions, print: Printer | null = null) {
    super(options, print);
    const { loop, trace, environment } = this;
    this.#options = options;
    this.#teams = options.roles
      .filter(({ groups }) => groups.length > 0)
      .map(({ name, groups, isSilent }) => new TeamMachine(new Team(name, groups, isSilent), environment));
    const machines = [new ServicesMachine("s1", environment)];
    for (const machine of [...this.#teams, ...machines]) this.frameworks.push(machine);
    this.#user = new User({
      loop,
      trace,
      machines,
      overrides: APP,
      group: SERVICES_ROLE,
      random: seededRandom(`${options.seed} user`),
    });
  }

  async run(): Promise<RunResult> {
    await this.boot();
    await this.until(
      "convergence",
      () => this.#configureRoles(),
      SETTLE_TICKS_MAX,
      "the roles were not configured",
    );
    this.#user.start();
    this.#scheduleScaling();
    this.startFaults();
    await this.runFor(this.options.ticks);
    this.#scaling.alive = false;
    this.#user.stop();
    this.heal();
    await this.#settle();
    const teams = this.#teams.map(({ team }) => team);
    const notified = teams.reduce((sum, { preempted }) => sum + preempted, 0);
    const { preempted } = this.#log;
    return this.result({ launched: this.#launched, instances: this.#instances, preempted, notified });
  }

  protected committed(entry: HistoryEntry): void {
    this.#log.committed(entry, this.tick() * TICK_MS);
  }

  protected containerStarted({ spec }: SimContainer): void {
    this.#launched += 1;
    if (spec.environment.MARATHON_APP_ID !== undefined) this.#instances += 1;
  }

  /** Submits the quotas and weights until they are committed. */
  #configureRoles(): string | null {
    const { roles } = this.#options;
    if (this.#log.state.weights.size > 0) return null;
    const master = this.masters.find((each) => each.master?.status().ready === true)?.master;
    if (master == null || master.state().agents.size < this.agents.length) return "agents are missing";
    const specs = roles.map(({ name, weight, guaranteedCpus: cpus }) => [
      name,
      cpus > 0 ? { weight, guarantees: { cpus } } : { weight },
    ]);
    for (const command of roleCommands(Object.fromEntries(specs))) void master.submit(command);
    return "the weights are not committed";
  }

  #scheduleScaling(): void {
    const { seed, agents, agentCpus, scaleEveryMs } = this.#options;
    const random = seededRandom(`${seed} scaling`);
    const scale = (): void => {
      const { team, life } = pick(random, this.#teams);
      const group = pick(random, team.groups);
      const all = Math.ceil((agents * agentCpus) / group.cpus);
      const isGreedy = team.role === BATCH_ROLE || chance(random, 1 / 5);
      const count = isGreedy ? all : pick(random, [0, between(random, 1, 4)]);
      if (life !== null) this.loop.schedule(0, life, () => team.scale(group, count));
    };
    const schedule = { loop: this.loop, life: this.#scaling, random, counts: new Map() };
    scheduleFaults({ ...schedule, everyMs: { scale: scaleEveryMs }, inject: { scale } }, ["scale"]);
  }

  async #settle(): Promise<void> {
    const healedMs = this.tick() * TICK_MS;
    const whyNotQuiet = (): string | null => {
      const { latest } = this.#log;
      const quietMs = this.tick() * TICK_MS - Math.max(healedMs, latest.at(-1)?.atMs ?? 0);
      return quietMs >= QUIET_MS ? null : latest.map(({ text }) => text).join("; ");
    };
    const teams = this.#teams.map(({ team }) => team);
    const whyNotMet = (): string | null => whyNotReclaimed(this.#log.state, teams);
    await this.until(
      "preemption-ends",
      whyNotQuiet,
      SETTLE_TICKS_MAX,
      "preemption continues although demand is constant",
    );
    await this.until(
      "guarantee-reclaimed",
      whyNotMet,
      SETTLE_TICKS_MAX,
      "a guarantee is not reclaimed although victims exist",
    );
  }
}
