// A framework as in the Omega paper's model of Mesos (Schwarzkopf et al. 2013, sections 3.3 and 4.2). It schedules one
// job at a time and holds all its offers while it decides. A partly placed job is retried with new offers until it is
// abandoned.

import { contains, type Resources, sum, without } from "../../src/allocator/index.ts";
import { asId, type FrameworkId, type OfferId, type TaskId } from "../../src/kernel/ids.ts";
import type { TaskSpec } from "../../src/state/commands.ts";
import type { FrameworkEvent } from "../../src/state/effects.ts";
import type { Offer } from "../../src/state/model.ts";
import type { VirtualCluster } from "./cluster.ts";

export interface Job {
  readonly arrivedAt: number;
  readonly task: Resources;
  readonly taskMs: number;
  /** Tasks that are not placed yet. */
  left: number;
  attempts: number;
}

export interface SchedulerTally {
  placed: number;
  abandoned: number;
  /** Time from each job's arrival until all its tasks were placed. */
  readonly waitsMs: number[];
  /** Offers that another framework used first. */
  lost: number;
}

export class OmegaScheduler {
  readonly tally: SchedulerTally = { placed: 0, abandoned: 0, waitsMs: [], lost: 0 };
  readonly #cluster: VirtualCluster;
  readonly #id: FrameworkId;
  readonly #name: string;
  readonly #attemptsMax: number;
  readonly #decisionMs: (job: Job) => number;
  readonly #jobs: Job[] = [];
  readonly #offers: Map<OfferId, Offer> = new Map();
  #isDeciding = false;
  #wantsOffers = false;
  #launched = 0;

  constructor(cluster: VirtualCluster, name: string, attemptsMax: number, decisionMs: (job: Job) => number) {
    this.#cluster = cluster;
    this.#name = name;
    this.#attemptsMax = attemptsMax;
    this.#decisionMs = decisionMs;
    this.#id = cluster.subscribe(name, { onEvent: (event) => this.#onEvent(event) });
  }

  submit(job: Job): void {
    this.#jobs.push(job);
    if (!this.#wantsOffers) {
      this.#wantsOffers = true;
      this.#cluster.do({ kind: "revive", frameworkId: this.#id, roles: [] });
    }
    this.#startDecision();
  }

  #onEvent(event: FrameworkEvent): void {
    if (event.kind === "rescind" && this.#offers.delete(event.offerId)) this.tally.lost++;
    if (event.kind !== "offers") return;
    for (const { offer } of event.offers) this.#offers.set(offer.id, offer);
    // Deferred until the allocation cycle has finished.
    this.#cluster.at(this.#cluster.now, () => this.#startDecision());
  }

  #startDecision(): void {
    const [job] = this.#jobs;
    if (this.#isDeciding || job === undefined || this.#offers.size === 0) return;
    this.#isDeciding = true;
    const offerIds = [...this.#offers.keys()];
    this.#cluster.at(this.#cluster.now + this.#decisionMs(job), () => this.#decided(job, offerIds));
  }

  #decided(job: Job, offerIds: readonly OfferId[]): void {
    job.attempts++;
    for (const agentId of new Set(offerIds.map((id) => this.#offers.get(id)?.agentId))) {
      this.#use(
        job,
        offerIds.flatMap((id) => this.#offers.get(id) ?? []).filter((offer) => offer.agentId === agentId),
      );
    }
    this.#decline(offerIds);
    this.#isDeciding = false;
    if (job.left === 0) {
      this.tally.placed++;
      this.tally.waitsMs.push(this.#cluster.now - job.arrivedAt);
    } else if (job.attempts >= this.#attemptsMax) this.tally.abandoned++;
    if (job.left === 0 || job.attempts >= this.#attemptsMax) this.#jobs.shift();
    if (this.#jobs.length === 0) this.#suppress();
    else this.#startDecision();
  }

  /** @param offers all offers for one agent */
  #use(job: Job, offers: readonly Offer[]): void {
    const [offer] = offers;
    if (offer === undefined) return;
    const tasks: TaskSpec[] = [];
    let available = sum(offers.map(({ resources }) => resources));
    while (job.left > 0 && contains(available, job.task)) {
      available = without(available, job.task);
      job.left--;
      tasks.push(this.#taskOf(job, offer));
    }
    if (tasks.length === 0) return;
    for (const { id } of offers) this.#offers.delete(id);
    this.#cluster.launch(
      this.#id,
      offers.map(({ id }) => id),
      tasks,
    );
    for (const { taskId } of tasks) {
      const end = () => this.#cluster.finish(this.#id, taskId, offer.agentId);
      this.#cluster.at(this.#cluster.now + job.taskMs, end);
    }
  }

  #taskOf(job: Job, { agentId }: Offer): TaskSpec {
    const taskId = asId<TaskId>(`${this.#name}-${this.#launched++}`);
    return {
      taskId,
      name: taskId,
      agentId,
      resources: job.task,
      executor: null,
      hasCommand: true,
      invalid: null,
      poisonsOperation: false,
      wire: {},
    };
  }

  #decline(offerIds: readonly OfferId[]): void {
    const unused = offerIds.filter((id) => this.#offers.delete(id));
    if (unused.length === 0) return;
    this.#cluster.do({ kind: "decline", frameworkId: this.#id, offerIds: unused, refuseMs: 0 });
  }

  #suppress(): void {
    this.#decline([...this.#offers.keys()]);
    this.#wantsOffers = false;
    this.#cluster.do({ kind: "suppress", frameworkId: this.#id, roles: [] });
  }
}
