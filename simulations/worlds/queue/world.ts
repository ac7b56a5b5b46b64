// The queue world: three teams keep a small cluster full with endless streams of small jobs, beside services and a
// careless team. They submit large jobs and gangs while faults are injected. Each of those must start although the
// streams go on. Once the streams end, nothing may stay held.
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import { checkInvariants } from "../../../src/state/check-invariants.ts";
import { EVENT_KINDS } from "../../../src/state/event-kinds/index.ts";
import { digest } from "../../../src/state/snapshot.ts";
import { roleCommands } from "../../../src/testkit/roles.ts";
import { toCheckFailure } from "../../checkers/masters-stay-up.ts";
import { checkBackfill } from "../../checkers/queue/backfill.ts";
import {
  checkNothingHeld,
  checkNotStarved,
  type Submitted,
  starved,
} from "../../checkers/queue/starvation.ts";
import { VictimLog } from "../../checkers/queue/victims.ts";
import { TICK_MS } from "../cluster/options.ts";
import type { Printer, RunResult } from "../cluster/world.ts";
import { addAgents, type QuickAgent, type TaskBehavior } from "./agent.ts";
import { QuickCluster } from "./cluster.ts";
import { JOBS, SERVICES, workloadOfTask } from "./cores.ts";
import { CARELESS_ROLE, type QueueOptions, SERVICES_ROLE, TEAMS } from "./options.ts";
import { QuickScheduler } from "./scheduler.ts";

const STEP_MS = 5_000;
const IDLE_PASS_MS = 4_000;
/** The time that each large job may add to the wait of the others, and the time for the rest. */
const TURN_MS_MAX = 400_000;
const FOREVER: TaskBehavior = { runMs: Number.POSITIVE_INFINITY };
const RESTART = { policy: "ON_FAILURE", retries: 1 };
/** The waiting runs of each team's stream. */
const STREAM_RUNS = 2;

export class QueueWorld {
  readonly options: QueueOptions;
  readonly #cluster: QuickCluster;
  readonly #random: Random;
  readonly #agents: readonly QuickAgent[];
  readonly #jobs;
  readonly #services;
  readonly #victims: VictimLog;
  readonly #behaviors = new Map<string, TaskBehavior>();
  readonly #large: Submitted[] = [];
  #launched = 0;
  #held = 0;
  #isInterrupted = false;

  constructor(options: QueueOptions, print: Printer | null = null) {
    const { seed, agentCpus, preemption, latencyMs, roles } = options;
    const cluster = new QuickCluster({ preemption }, IDLE_PASS_MS);
    const random = seededRandom(`${seed} users`);
    const behaviorOf = (taskId: string) => this.#behaviors.get(workloadOfTask(taskId)) ?? FOREVER;
    [this.options, this.#cluster, this.#random] = [options, cluster, random];
    this.#victims = new VictimLog(cluster);
    this.#agents = addAgents(
      cluster,
      agentCpus.map((cpus, at) => ({ name: `a${at}`, cpus, rack: `r${at % 2}`, behaviorOf })),
    );
    for (const command of roleCommands(roles)) cluster.submit(command);
    this.#jobs = new QuickScheduler(cluster, JOBS, { roles: [...TEAMS, CARELESS_ROLE], random, latencyMs });
    this.#services = new QuickScheduler(cluster, SERVICES, { roles: [SERVICES_ROLE], random, latencyMs });
    cluster.listeners.push(this.#victims, {
      onEvent: (event) => {
        checkBackfill(event);
        if (event.kind === "TaskLaunched") this.#launched++;
        if (event.kind === "HoldPlaced") this.#held++;
        const { text } = EVENT_KINDS[event.kind] as { text: (each: typeof event) => string };
        print?.(this.#tick, "master", event.kind, () => text(event));
      },
    });
  }

  get #tick(): number {
    return Math.floor(this.#cluster.now / TICK_MS);
  }

  interrupt(): void {
    this.#isInterrupted = true;
  }

  async run(): Promise<RunResult> {
    const failure = await this.#runPhases().then(
      () => null,
      (error: unknown) => toCheckFailure("checker", error),
    );
    const { state, loop, terms } = this.#cluster;
    const counts = {
      launched: this.#launched,
      held: this.#held,
      preempted: this.#victims.killed,
      terms,
      committed: state.eventCount,
    };
    const hash = digest(state).slice(0, 8);
    return { failure, tick: this.#tick, hash, events: loop.events, interrupted: this.#isInterrupted, counts };
  }

  async #runPhases(): Promise<void> {
    const cluster = this.#cluster;
    this.#makeMistakes();
    await this.#runWhile(this.options.ticks * TICK_MS, () => {
      this.#refillStreams();
      this.#act();
      return true;
    });
    const waiting = () =>
      starved(cluster.state, this.#large, this.#jobs.core?.jobs.state(), (id) => this.#isEndless(id));
    // Agents and frameworks return from their faults first.
    const healedAt = cluster.now + 105_000;
    await this.#runWhile(TURN_MS_MAX * (1 + this.#large.length), () => {
      this.#refillStreams();
      return cluster.now < healedAt || waiting().length > 0;
    });
    if (!this.#isInterrupted) checkNotStarved(cluster.state, waiting());
    const isBusy = () => cluster.state.preemption.holds.size + cluster.state.preemption.active.size > 0;
    await this.#runWhile(TURN_MS_MAX * (3 + this.#large.length), isBusy);
    if (!this.#isInterrupted) checkNothingHeld(cluster.state);
    checkInvariants(cluster.state);
  }

  async #runWhile(msMax: number, step: () => boolean): Promise<void> {
    const end = this.#cluster.now + msMax;
    while (this.#cluster.now < end && !this.#isInterrupted && step()) {
      await this.#cluster.run(between(this.#random, STEP_MS / 2, STEP_MS * 1.5));
      this.#victims.checkStarted();
    }
  }

  #isEndless(taskId: string): boolean {
    return (this.#behaviors.get(workloadOfTask(taskId)) ?? FOREVER).runMs === Number.POSITIVE_INFINITY;
  }

  #submit(role: string, run: object, behavior: TaskBehavior): string {
    const id = `${role}-${this.#behaviors.size}`;
    this.#behaviors.set(id, behavior);
    this.#jobs.core?.run(id, { role, restart: RESTART, ...run });
    return id;
  }

  /** A task that never ends, a gang that needs its resources, and a task that fits no agent. */
  #makeMistakes(): void {
    const total = this.options.agentCpus.reduce((sum, cpus) => sum + cpus, 0);
    if (chance(this.#random, 1 / 2)) return;
    this.#submit(CARELESS_ROLE, {}, FOREVER);
    this.#submit(CARELESS_ROLE, { cpus: 7 }, { runMs: 1_000 });
    this.#cluster.clock.after(1_000, () =>
      this.#submit(CARELESS_ROLE, { gang: true, instances: total }, { runMs: 1_000 }),
    );
  }

  #drawTask(): readonly [object, TaskBehavior] {
    const random = this.#random;
    const runMs = between(random, 20_000, 90_000);
    const seconds = Math.ceil((runMs / 1_000) * pick(random, [0.5, 1, 1, 1, 3]));
    const limit = chance(random, this.options.limitedShare) && { timeLimitSeconds: seconds };
    const quirks = {
      fails: chance(random, 1 / 20),
      ignoresLimit: chance(random, 1 / 4),
      stopMs: pick(random, [0, 3_000]),
    };
    return [
      { ...limit, backfill: chance(random, 1 / 4) },
      { runMs, ...quirks },
    ];
  }

  #refillStreams(): void {
    const state = this.#jobs.core?.jobs.state();
    const large = new Set(this.#large.map(({ id }) => id));
    const waiting = [...(state?.waiting ?? [])].flatMap((id) => state?.runs.get(id)?.run ?? []);
    for (const team of state === undefined ? [] : TEAMS) {
      if (waiting.filter(({ jobId, work }) => work.role === team && !large.has(jobId)).length >= STREAM_RUNS)
        continue;
      const [run, behavior] = this.#drawTask();
      this.#submit(team, { ...run, instances: between(this.#random, 1, 4) }, behavior);
    }
  }

  #act(): void {
    const random = this.#random;
    if (chance(random, 1 / 8)) this.#submitLarge();
    if (chance(random, 1 / 12)) this.#scaleService();
    if (chance(random, STEP_MS / this.options.faultEveryMs))
      this.#cluster.clock.after(between(random, 0, 2_000), () => this.#injectFault());
  }

  #submitLarge(): void {
    const random = this.#random;
    const total = this.options.agentCpus.reduce((sum, cpus) => sum + cpus, 0);
    const [role, gang] = [pick(random, TEAMS), chance(random, 2 / 3)];
    const cpus = gang ? pick(random, [1, 1, 2]) : between(random, 3, 4);
    const instances = gang ? between(random, 2, Math.ceil(total / cpus / pick(random, [1, 2, 2]))) : 1;
    const [run, behavior] = this.#drawTask();
    const fields = {
      cpus,
      instances,
      gang,
      priority: pick(random, [0, 0, 1]),
      ...(gang && chance(random, 1 / 3) && { colocateBy: "rack" }),
    };
    const id = this.#submit(role, { ...run, ...fields }, behavior);
    this.#large.push({ id, role, cpus, instances });
  }

  #scaleService(): void {
    const random = this.#random;
    const id = pick(random, ["/web/front", "/web/api"]);
    const upgradeStrategy = { minimumHealthCapacity: id === "/web/front" ? 1 : 0.5, maximumOverCapacity: 1 };
    this.#victims.excuse(id);
    this.#services.core?.put(id, {
      role: SERVICES_ROLE,
      cpus: 1,
      instances: between(random, 0, 2),
      upgradeStrategy,
    });
  }

  #injectFault(): void {
    const random = this.#random;
    const kind = pick(random, ["failover", "failover", "jobs", "services", "partition", "reboot"] as const);
    const ms = pick(random, [1_000, 5_000, 100_000]);
    if (kind === "failover") this.#cluster.failOver();
    else if (kind === "jobs") this.#jobs.crash(ms);
    else if (kind === "services") this.#services.crash(ms);
    else pick(random, this.#agents).leave(ms, kind === "reboot");
  }
}
