// Feeds the log and the agents' containers to the checkers of the workloads world.

import type { HistoryEntry } from "../../../src/master/types.ts";
import type { Event } from "../../../src/state/events.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { ownerOf } from "../../actors/users/objects.ts";
import { PreemptionLog } from "../../checkers/preemption/log.ts";
import { checkQuotaLimits } from "../../checkers/quota-limits.ts";
import { ServiceInstances } from "../../checkers/services.ts";
import { Backfill } from "../../checkers/workloads/backfill.ts";
import { Counters } from "../../checkers/workloads/counters.ts";
import { JobsEnd } from "../../checkers/workloads/jobs-end.ts";
import { Kills } from "../../checkers/workloads/kills.ts";
import { checkLaunch } from "../../checkers/workloads/launches.ts";
import { Minimums } from "../../checkers/workloads/minimums.ts";
import { NamespaceUsage } from "../../checkers/workloads/namespaces.ts";
import { Reasons } from "../../checkers/workloads/reasons.ts";
import { movingCpusOf } from "../../checkers/workloads/replacements.ts";
import { RunsOnce } from "../../checkers/workloads/runs-once.ts";
import { Survivors } from "../../checkers/workloads/survivors.ts";
import { Waits } from "../../checkers/workloads/waits.ts";
import { isExecutor } from "../kubernetes/options.ts";
import type { Context, Tenants } from "./tenants.ts";

const SAMPLE_US = 1_000_000;

export class Checkers {
  readonly runsOnce = new RunsOnce();
  readonly survivors = new Survivors();
  readonly kills: Kills;
  readonly #context: Context;
  readonly #tenants: Tenants;
  readonly #instances = new ServiceInstances();
  readonly #counters = new Counters();
  readonly #namespaces = new NamespaceUsage();
  readonly #jobsEnd: JobsEnd;
  readonly #minimums: Minimums;
  readonly #waits: Waits;
  readonly #backfill: Backfill;
  readonly #reasons: Reasons;
  #preemptions: PreemptionLog;
  #isRoutine = false;

  constructor(context: Context, tenants: Tenants) {
    const { view } = context;
    this.#context = context;
    this.#tenants = tenants;
    this.#preemptions = new PreemptionLog(view.replica);
    this.kills = new Kills(view);
    this.#jobsEnd = new JobsEnd(view);
    this.#minimums = new Minimums(view);
    this.#waits = new Waits(view);
    this.#backfill = new Backfill(view);
    this.#reasons = new Reasons(view);
  }

  /** Adds the checkers that have deadlines, which arbitrary faults would break. */
  startRoutine(): void {
    this.#isRoutine = true;
    this.#context.loop.schedule(SAMPLE_US, { name: "checkers", alive: true }, () => {
      this.#context.guard(() => {
        this.#context.view.healthyVersions.sample();
        this.#context.view.canaries.sample();
        this.kills.sample();
        this.#minimums.sample();
        this.#waits.sample(this.#tenants.waiting());
      });
      this.startRoutine();
    });
  }

  /** Null if no deadline is running. */
  whyUndecided(): string | null {
    return (
      this.kills.whyUndecided() ??
      this.#minimums.whyUndecided() ??
      this.#waits.whyUndecided() ??
      this.#context.view.canaries.whyUndecided()
    );
  }

  restored(): void {
    this.#preemptions = new PreemptionLog(this.#context.view.replica);
  }

  committed(entry: HistoryEntry): void {
    const { view } = this.#context;
    this.#instances.committed(entry);
    view.replica.committed(
      entry,
      (event) => this.#after(event),
      (event) => this.#before(event, entry.wall),
    );
    checkQuotaLimits(view.state, entry, (role) => movingCpusOf(view, role));
    this.kills.checkGangs();
    this.#reasons.sample();
  }

  containerStarted(container: SimContainer): void {
    const agent = this.#context.agents.find(({ name }) => name === container.machine);
    if (agent === undefined || isExecutor(container.spec)) return;
    if (ownerOf(container)?.kind === "app") this.#instances.containerStarted(container);
    this.runsOnce.containerStarted(container);
    this.#namespaces.containerStarted(container, agent);
  }

  #before(event: Event, wall: number): void {
    const { view } = this.#context;
    view.observe(event);
    this.#reasons.observe(event);
    this.#preemptions.observe(event, wall);
    if (event.kind === "TaskLaunched") checkLaunch(view, event);
    if (this.#isRoutine)
      for (const checker of [this.kills, this.#jobsEnd, this.#minimums, this.#backfill, view.canaries])
        checker.observe(event);
  }

  #after(event: Event): void {
    const { kubernetes, users } = this.#tenants;
    const { view } = this.#context;
    const work =
      this.#isRoutine && event.kind === "TaskStatusUpdated" ? view.workOf(event.taskId) : undefined;
    if (work?.kind === "app") for (const each of [view.canaries, view.healthyVersions]) each.update(work);
    this.#counters.observe(event, view.state);
    for (const checker of [this.runsOnce, this.#namespaces, this.survivors, kubernetes?.ledger])
      checker?.observe(event);
    if (event.kind === "StoreChanged") users.find(({ store }) => store === event.store.name)?.checkStore();
  }
}
