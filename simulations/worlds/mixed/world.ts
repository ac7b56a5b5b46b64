// The mixed world: the users of all frameworks share a cluster with namespaces, volumes and preemption, while faults are
// injected, clocks are stepped and a backup is restored. After healing, exactly what the users want must run.
import { FINDING_PREFIX } from "../../../src/frameworks/runtime/survivors.ts";
import { minOf } from "../../../src/kernel/lists.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { HistoryEntry } from "../../../src/master/types.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import { steadyMs } from "../../../src/testkit/virtual/sim-clock.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { EtcdWorkload } from "../../actors/etcd/workload.ts";
import { Team } from "../../actors/team.ts";
import { AppsUser } from "../../actors/users/apps.ts";
import { ContainersUser } from "../../actors/users/containers.ts";
import { JobsUser } from "../../actors/users/jobs.ts";
import { LAB, ownerOf, SHOP } from "../../actors/users/objects.ts";
import { whyPodsWait, whyReplicasDiffer } from "../../checkers/kubernetes/convergence.ts";
import { LogReplica } from "../../checkers/log-replica.ts";
import { Counters } from "../../checkers/mixed/counters.ts";
import { NamespaceUsage } from "../../checkers/mixed/namespaces.ts";
import { RunsOnce } from "../../checkers/mixed/runs-once.ts";
import { Survivors } from "../../checkers/mixed/survivors.ts";
import { checkState } from "../../checkers/nothing-twice.ts";
import { checkQuotaLimits } from "../../checkers/quota-limits.ts";
import { ServiceInstances } from "../../checkers/services.ts";
import { restoreBackup, takeBackup } from "../../faults/restore.ts";
import { scheduleFaults } from "../../faults/schedule.ts";
import type { Printer, RunResult } from "../cluster/world.ts";
import { FrameworkWorld, named } from "../framework-world.ts";
import type { SimDriver } from "../kubernetes/machine.ts";
import { KubernetesModel } from "../kubernetes/model.ts";
import { isExecutor } from "../kubernetes/options.ts";
import { TeamMachine } from "../preemption/team-machine.ts";
import { MixedMachine } from "./machine.ts";
import { ACTIONS, type Action, type MixedOptions, mixedAgentOptions } from "./options.ts";

/** In thousandths of a CPU. */
const QUOTAS = {
  [SHOP]: { guarantees: [["cpus", 8_000]], limits: [] },
  [LAB]: { guarantees: [], limits: [["cpus", 3_000]] },
} as const;
/** Fills the cluster, so that the guarantee needs preemption. */
const BATCH = { name: "batch", cpus: 6, priority: 0, minHealthy: 0, termMs: 0 };
const HOUR_MS = 3_600_000;
const SETTLE_TICKS_MAX = 30_000;
/** How long the frameworks work after a restore before their users return. */
const QUIET_TICKS = 600;
/** The time that users have to claim their orphans. */
const ORPHAN_US = 15_000_000;

export class MixedWorld extends FrameworkWorld {
  readonly #options: MixedOptions;
  readonly #random: Random;
  readonly #machines: readonly MixedMachine[] = [];
  readonly #batch: TeamMachine;
  readonly #users: readonly (AppsUser | JobsUser | ContainersUser)[];
  readonly #kubernetes: KubernetesModel;
  readonly #etcd: EtcdWorkload | undefined;
  readonly #replica = new LogReplica();
  readonly #instances = new ServiceInstances();
  readonly #runsOnce = new RunsOnce();
  readonly #counters = new Counters();
  readonly #namespaces = new NamespaceUsage();
  readonly #survivors = new Survivors();
  readonly #actionCounts = new Map<Action, number>();
  readonly #counts = { preempted: 0, restores: 0, survivors: 0 };
  #actions: Incarnation = { name: "actions", alive: false };

  constructor(options: MixedOptions, print: Printer | null = null) {
    super(options, print, mixedAgentOptions);
    const { loop, trace, environment } = this;
    const guard = (check: () => void): void => this.verdict.guard(check);
    this.#kubernetes = new KubernetesModel({
      ...options,
      loop,
      trace,
      guard,
      random: seededRandom(`${options.seed} kubernetes`),
      masters: this.masters,
      agents: this.agents,
      replica: this.#replica,
      driver: () => this.#driver(),
    });
    const machines = named(
      "s",
      2,
      (name) => new MixedMachine(name, environment, this.#kubernetes.api, options.spec),
    );
    const etcd = {
      loop,
      guard,
      seed: options.seed,
      network: environment.network,
      hosts: machines.map(({ name }) => name),
    };
    this.#etcd = options.hasEtcdClients ? new EtcdWorkload(etcd) : undefined;
    this.#options = options;
    this.#random = seededRandom(`${options.seed} mixed`);
    this.#machines = machines;
    this.#batch = new TeamMachine(new Team(BATCH.name, [BATCH]), environment);
    for (const machine of [...machines, this.#batch]) this.frameworks.push(machine);
    this.#users = [AppsUser, JobsUser, ContainersUser].map((Kind) => {
      const random = seededRandom(`${options.seed} ${Kind.name}`);
      return new Kind({ loop, trace, random, machines, replica: this.#replica });
    });
  }

  async run(): Promise<RunResult> {
    const { ticks, restore } = this.#options;
    await this.boot();
    await this.#settle("the cluster did not start", () => this.#createNamespaces() ?? this.#whyNotActive());
    for (const user of this.#users) user.start();
    this.#kubernetes.start();
    this.#etcd?.start();
    this.#startFaults();
    if (restore !== null) await this.#backUpAndRestore(restore.backupAt, restore.at);
    await this.runFor(ticks - (restore?.at ?? 0));
    this.#heal();
    for (const user of this.#users) user.stop();
    this.#etcd?.stop();
    this.#scaleBatch(0);
    await this.#settle("the users did not get what they want", () => this.#whyNotConverged());
    this.verdict.guard(() => this.#etcd?.check());
    this.verdict.guard(() => checkState(this.#replica.state));
    return this.result({
      launched: this.#runsOnce.started,
      requests: this.#users.reduce((sum, { requests }) => sum + requests, 0),
      pods: this.#kubernetes.ledger.counts.launched,
      ...this.#counts,
      ...Object.fromEntries(this.#actionCounts),
    });
  }

  protected committed(entry: HistoryEntry): void {
    this.#instances.committed(entry);
    this.#replica.committed(entry, (event) => {
      this.#counters.observe(event, this.#replica.state);
      this.#runsOnce.observe(event);
      this.#namespaces.observe(event);
      this.#kubernetes.ledger.observe(event);
      this.#survivors.observe(event);
      if (event.kind === "PreemptionStarted") this.#counts.preempted += 1;
      if (event.kind === "StoreChanged")
        this.#users.find(({ store }) => store === event.store.name)?.checkStore();
    });
    checkQuotaLimits(this.#replica.state, entry);
  }

  protected containerStarted(container: SimContainer): void {
    const agent = this.agents.find(({ name }) => name === container.machine);
    this.#kubernetes.containerStarted(container);
    if (agent === undefined || isExecutor(container.spec)) return;
    if (ownerOf(container)?.kind === "app") this.#instances.containerStarted(container);
    this.#runsOnce.containerStarted(container);
    this.#namespaces.containerStarted(container, agent);
  }

  #driver(): SimDriver | undefined {
    const awake = this.#machines.filter(({ life }) => (life?.pausedUntil ?? 0) <= this.loop.now);
    return awake.find(({ kubernetes }) => kubernetes !== undefined)?.kubernetes;
  }

  #running(): readonly SimContainer[] {
    return this.agents.flatMap(({ runtime }) => runtime.running());
  }

  #settle(message: string, whyNot: () => string | null): Promise<void> {
    return this.until("convergence", whyNot, SETTLE_TICKS_MAX, message);
  }

  #whyNotActive(): string | null {
    const user = this.#users.find(({ isActive }) => !isActive);
    if (user !== undefined) return `${user.store} is not active`;
    return whyReplicasDiffer(this.#options.spec, this.#driver()?.core.state, this.#kubernetes.running());
  }

  #whyNotConverged(): string | null {
    const running = this.#running();
    const reasons = this.#users.map((user) => user.whyNotDone(running));
    const { ledger, api } = this.#kubernetes;
    return (
      this.#whyNotActive() ??
      reasons.find((why) => why !== null) ??
      this.#etcd?.whyNotDone() ??
      ledger.whyNotMatched() ??
      whyPodsWait(ledger.state, api)
    );
  }

  #whyAgentsAreAway(): string | null {
    const leader = this.masters.find(({ master }) => master?.status().ready === true)?.master;
    const known = [...(leader?.state().agents.values() ?? [])];
    const connected = known.filter(({ connection }) => connection.kind === "connected").map(({ id }) => id);
    const away = this.agents.find(({ agent }) => {
      const status = agent?.status();
      return status?.link.registered !== true || !connected.some((id) => id === status.agentId);
    });
    return away === undefined ? null : `${away.name} is not connected`;
  }

  /** Submits the namespaces until they are committed. */
  #createNamespaces(): string | null {
    const missing = Object.entries(QUOTAS).filter(([name]) => !this.#replica.state.namespaces.has(name));
    const master = this.masters.find((each) => each.master?.status().ready === true)?.master;
    for (const [name, quota] of missing)
      void master?.submit({ kind: "create-namespace", name, quota, policy: {}, members: [], force: true });
    return missing.length === 0 ? null : "the namespaces do not exist";
  }

  /**
   * The operator repairs the cluster first, because an agent that misses a restore may have what the cluster then starts
   * again. A process of the frameworks crashes while they adopt what the backup lacks.
   */
  async #backUpAndRestore(backupAt: number, at: number): Promise<void> {
    const end = this.tick() + at;
    await this.runFor(backupAt);
    let restore = await this.#backUp();
    for (; restore === null && this.tick() < end && !this.verdict.isDone(); restore = await this.#backUp())
      await this.runFor(10);
    await this.runFor(Math.max(0, end - this.tick()));
    if (restore === null || this.verdict.isDone()) return;
    this.#heal();
    await this.#settle("the agents did not return", () => this.#whyAgentsAreAway());
    if (this.verdict.isDone()) return;
    restore();
    this.heal();
    const whyNotRestored = () =>
      this.#replica.state.restore?.resumesAt === null ? null : "there are no offers";
    await this.runFor(between(this.#random, 0, QUIET_TICKS));
    pick(this.#random, this.#machines).kill();
    this.heal();
    await this.#settle("the restore did not end", () => whyNotRestored() ?? this.#whyNotActive());
    this.#kubernetes.isRestoring = false;
    await this.runFor(QUIET_TICKS);
    this.verdict.guard(() => {
      this.#counts.survivors += this.#survivors.check();
    });
    for (const user of this.#users) user.resume();
    this.#stopOrphansLater();
    this.#startFaults();
  }

  /** @returns a function that restores the backup and leaves the masters and frameworks stopped */
  async #backUp(): Promise<(() => void) | null> {
    const backup = await takeBackup(this.masters, this.log.highest, this.#random);
    if (backup === null) return null;
    this.trace.line("operator", `takes a backup at entry ${backup.index}`);
    const rollBacks = [this.#replica, ...this.#users].map((each) => each.mark());
    const etcd = this.#etcd?.mark();
    const changing = this.#users.flatMap((user) => user.changing(this.#running()));
    return () => {
      this.trace.line("operator", "restores the backup");
      for (const machine of this.#machines) machine.kill();
      restoreBackup(this.masters, backup);
      for (const { oscillator } of this.masters) oscillator.wallOffsetMs += this.#options.restoredClockMs;
      this.log.rollBack(backup.index);
      for (const rollBack of rollBacks) rollBack();
      if (etcd !== undefined) this.#etcd?.restored(etcd);
      const clocks = this.#machines.map(
        ({ oscillator }) => steadyMs(this.loop.now, oscillator) + oscillator.wallOffsetMs,
      );
      this.#runsOnce.restored(minOf(clocks));
      this.#survivors.restored(this.#running(), changing);
      this.#kubernetes.isRestoring = true;
      this.#counts.restores += 1;
    };
  }

  /** An operator stops what `tepui orphans` lists. */
  #stopOrphansLater(): void {
    this.loop.schedule(ORPHAN_US, { name: "operator", alive: true }, () => {
      const findings = this.#users.flatMap(({ store }) => this.#replica.stored(store, FINDING_PREFIX));
      const keys = findings.filter(({ value }) => JSON.parse(value).state === "orphan").map(({ key }) => key);
      for (const { runtime } of this.agents)
        for (const each of runtime.running())
          if (keys.includes(FINDING_PREFIX + each.taskId)) runtime.exit(each, 1);
      this.#stopOrphansLater();
    });
  }

  #startFaults(): void {
    const random = this.#random;
    const { mixedEveryMs: everyMs, agents, agentCpus } = this.#options;
    const inject: Record<Action, () => void> = {
      "batch-scales": () =>
        this.#scaleBatch(pick(random, [0, 1, 1]) * Math.ceil((agents * agentCpus) / BATCH.cpus)),
      kubectl: () => this.#kubernetes.controllers.act(),
      "container-crashes": () => {
        const { runtime } = pick(random, this.agents);
        const container = pick(random, [undefined, ...runtime.running()]);
        if (container !== undefined) runtime.exit(container, 1);
      },
      "services-paused": () => pick(random, this.#machines).pause(between(random, 1_000, 12_000)),
      // The clock stays wrong after healing. A schedule repeats occurrences only after a step of more than a day.
      "services-clock-stepped": () => {
        const [machine, offsetMs] = [
          pick(random, this.#machines),
          pick(random, [-HOUR_MS, -20_000, 0, 2 * HOUR_MS]),
        ];
        this.trace.line(machine.name, `the clock is off by ${offsetMs} ms`);
        machine.oscillator.wallOffsetMs = offsetMs;
      },
    };
    this.#actions = { name: "actions", alive: true };
    const { loop } = this;
    scheduleFaults(
      { loop, life: this.#actions, counts: this.#actionCounts, random, everyMs, inject },
      ACTIONS,
    );
    this.#kubernetes.api.faultProbability = this.#options.apiFaultProbability;
    this.startFaults();
  }

  #heal(): void {
    this.#actions.alive = false;
    this.#kubernetes.api.faultProbability = 0;
    this.heal();
  }

  #scaleBatch(count: number): void {
    const { team, life } = this.#batch;
    if (life !== null) this.loop.schedule(0, life, () => team.scale(BATCH, count));
  }
}
