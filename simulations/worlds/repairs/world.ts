// The repairs world: two apps that nobody changes, the settings of `tepui setup`, and long faults that stop no container.
// Its invariant is that the cluster stops no instance that an app still needs.

import { seededRandom } from "../../../src/kernel/random.ts";
import type { HistoryEntry } from "../../../src/master/types.ts";
import { MASS_LOSS_REMOVAL_INTERVAL_MS } from "../../../src/state/limits.ts";
import type { SimNetwork } from "../../../src/testkit/virtual/sim-network.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import { type SimOptions, TICK_MS } from "../cluster/options.ts";
import type { Printer, RunResult } from "../cluster/world.ts";
import { FrameworkWorld, named } from "../framework-world.ts";
import { ServicesMachine } from "../services/machine.ts";
import { servicesSwarm } from "../services/options.ts";
import { User } from "../services/user.ts";

const check: Check = createCheck("repairs-do-no-harm");
/** Each has as many instances as there are agents, so no other agent can replace an instance of the second. */
const APPS = { "/movable": {}, "/unique": { constraints: [["hostname", "UNIQUE"]] } };
const SETTLE_MS = 60_000;
export const REPAIRS_TICKS = 40_000;

export function repairsSwarm(seed: string, ticks: number): SimOptions {
  const options = servicesSwarm(seed, ticks);
  const outageMs = { low: 20_000, high: 120_000 };
  return {
    ...options,
    faultEveryMs: {
      "leader-api-blocked": 200_000,
      "agent-cut-off": 100_000,
      "agent-killed": 100_000,
      "framework-crashes": 200_000,
    },
    downMs: outageMs,
    cutMs: outageMs,
    settings: {
      frameworkReconnectMs: 600_000,
      agentReconnectMs: 30_000,
      agentRemovalLimit: { intervalMs: MASS_LOSS_REMOVAL_INTERVAL_MS, scope: "mass-loss" },
    },
    workload: { ...options.workload, launchFailure: 0 },
  };
}

export class RepairsWorld extends FrameworkWorld {
  readonly network: SimNetwork = this.environment.network;
  /** Since the apps were deployed. */
  readonly counts = { elections: 0, unreachable: 0, launched: 0, killed: 0 };
  readonly #machines: readonly ServicesMachine[];

  constructor(options: SimOptions, print: Printer | null = null) {
    super(options, print);
    this.#machines = named("s", options.frameworks, (name) => new ServicesMachine(name, this.environment));
    for (const machine of this.#machines) this.frameworks.push(machine);
  }

  /** @param script replaces the random faults */
  async run(script?: () => Promise<void>): Promise<RunResult> {
    await this.boot();
    const { loop, trace } = this;
    for (const [id, overrides] of Object.entries(APPS)) {
      const user = new User({ loop, trace, overrides, machines: this.#machines, random: seededRandom(id) });
      user.deployOnly(id, { instances: this.agents.length, release: 1 });
    }
    await this.#settle();
    Object.assign(this.counts, { elections: 0, launched: 0 });
    if (script === undefined) this.startFaults();
    await (script?.() ?? this.runFor(this.options.ticks));
    this.heal();
    await this.#settle();
    return this.result(this.counts);
  }

  wait(ms: number): Promise<void> {
    return this.runFor(ms / TICK_MS);
  }

  protected committed({ events }: HistoryEntry): void {
    for (const { kind } of events) {
      if (kind === "LeaderElected") this.counts.elections++;
      if (kind === "AgentUnreachable") this.counts.unreachable++;
    }
  }

  protected containerStarted(): void {
    this.counts.launched++;
  }

  protected override containerSignalled(container: SimContainer): void {
    this.counts.killed++;
    const { taskId, spec } = container;
    const others = this.#containersOf(spec.environment.MARATHON_APP_ID).filter((each) => each !== container);
    check(others.length >= this.agents.length, "an instance was killed without a replacement", () => ({
      taskId,
    }));
  }

  #containersOf(id: string | undefined): readonly SimContainer[] {
    const running = this.agents.flatMap(({ runtime }) => runtime.running());
    return running.filter(({ spec, signalled }) => spec.environment.MARATHON_APP_ID === id && !signalled);
  }

  async #settle(): Promise<void> {
    await this.wait(SETTLE_MS);
    const whyNot = () =>
      Object.keys(APPS).find((id) => this.#containersOf(id).length !== this.agents.length) ?? null;
    await this.until(
      "services",
      whyNot,
      this.options.convergenceTicks,
      "an app has a wrong number of instances",
    );
  }
}
