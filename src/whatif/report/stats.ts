// Collects the statistics of a run, recorded or simulated, by role, framework, service, job and namespace: offers, task
// starts, wait times and shares over time.
import { allocatedOf, type Resources, scalarOf, totals, withAncestors } from "../../allocator/index.ts";
import { type AgentId, compareText, type FrameworkId, type RoleName } from "../../kernel/ids.ts";
import type { ClusterState, Offer } from "../../state/model.ts";
import { OFFERS_COMPARED_MAX, SAMPLES_COUNT } from "../limits.ts";

export interface TaskStats {
  readonly started: number;
  /** Tasks that were still pending at the end. Their wait so far is included in the wait times. */
  readonly waiting: number;
  /** The number of times that a task was preempted. */
  readonly preempted: number;
  /** The CPU time that was allocated to those attempts, in CPU seconds. */
  readonly lostCpuSeconds: number;
  /** Null if no task was requested. */
  readonly meanWaitMs: number | null;
  readonly p99WaitMs: number | null;
  /** Tasks that were stopped, or whose run failed, while they were pending. */
  readonly withdrawn: number;
}

export interface WorkloadRow extends TaskStats {
  readonly kind: "service" | "job" | "namespace";
  /** The path of a service or a job, or the name of a namespace. */
  readonly name: string;
}

export interface StatsRow extends TaskStats {
  readonly role: RoleName;
  /** Null for the role's total. The share of a total includes the child roles. */
  readonly frameworkId: FrameworkId | null;
  readonly name: string | null;
  readonly offers: number;
  /** The unweighted dominant share of the resources that tasks use, from 0 to 1. Excludes outstanding offers. */
  readonly meanShare: number;
  /** The dominant share of outstanding offers. It is large for frameworks that hold on to offers. */
  readonly meanOffered: number;
  /** The share at SAMPLES_COUNT evenly spaced times, including the start and the end. */
  readonly shares: readonly number[];
  /** The number of pending tasks at the same times. */
  readonly waitingTasks: readonly number[];
}

/** Records that a framework received an offer from an agent. */
export interface OfferRecord {
  readonly at: number;
  readonly agentId: AgentId;
  readonly hostname: string;
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
}

export interface RunStats {
  readonly rows: readonly StatsRow[];
  /** The services and jobs that had a task to start, or lost one. */
  readonly workloads: readonly WorkloadRow[];
  readonly namespaces: readonly WorkloadRow[];
  /** The mean fraction of each of the cluster's resources that tasks use. */
  readonly utilization: Readonly<Record<string, number>>;
}

export interface RunResult {
  readonly stats: RunStats;
  /** The first OFFERS_COMPARED_MAX offers, in order. */
  readonly offers: readonly OfferRecord[];
}

interface Tally {
  withdrawn: number;
  started: number;
  waiting: number;
  preempted: number;
  lostCpuSeconds: number;
  readonly waits: number[];
}

interface Counts extends Tally {
  readonly role: RoleName;
  readonly frameworkId: FrameworkId | null;
  name: string | null;
  offers: number;
  readonly shares: number[];
  readonly offered: number[];
  /** The change in the number of pending tasks at each sample. */
  readonly waitingChanges: number[];
}

export interface Owner {
  readonly workload?: { readonly kind: "service" | "job"; readonly path: string } | undefined;
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
}

export class StatsCollector {
  readonly #counts: Map<string, Counts> = new Map();
  /** Every top-level role is counted as a namespace, because it may become one. */
  readonly #workloads: Map<string, Tally & Pick<WorkloadRow, "kind" | "name">> = new Map();
  readonly #namespaces: Set<string> = new Set();
  readonly #offers: OfferRecord[] = [];
  /** The sum over all samples, by resource name. */
  readonly #utilization: Map<string, number> = new Map();
  readonly #from: number;
  readonly #until: number;
  #samples = 0;

  constructor(from: number, until: number) {
    this.#from = from;
    this.#until = until;
  }

  offered({ madeAt: at, agentId, frameworkId, role }: Offer, hostname: string): void {
    if (this.#offers.length < OFFERS_COMPARED_MAX)
      this.#offers.push({ at, agentId, hostname, frameworkId, role });
    for (const counts of this.#roleAndFrameworkCounts({ frameworkId, role })) counts.offers += 1;
  }

  started(owner: Owner, requestedAt: number, at: number): void {
    this.#recordWait(owner, "started", requestedAt, Math.min(at, this.#until));
  }

  /** Counts a task that is still pending at the end of the run. */
  stillWaiting(owner: Owner, requestedAt: number): void {
    this.#recordWait(owner, "waiting", requestedAt, this.#until + 1);
  }

  /** Counts the wait of a task that its framework gave up on. */
  withdrawn(owner: Owner, requestedAt: number, at: number): void {
    this.#recordWait(owner, "withdrawn", requestedAt, at);
  }

  preempted(owner: Owner, resources: Resources, ranMs: number): void {
    for (const counts of this.#talliesOf(owner)) {
      counts.preempted += 1;
      counts.lostCpuSeconds += (scalarOf(resources, "cpus") * ranMs) / 1_000_000;
    }
  }

  /** Takes all samples before `time`. Call it before the state changes at that time. */
  advance(state: ClusterState, time: number): void {
    while (this.#samples < SAMPLES_COUNT && this.#timeOf(this.#samples) < time) this.#sample(state);
  }

  finish(state: ClusterState): RunResult {
    while (this.#samples < SAMPLES_COUNT) this.#sample(state);
    const rows = [...this.#counts.values()].sort(compareCounts).map(toRow);
    const utilization = Object.fromEntries(
      [...this.#utilization].map(([name, sum]) => [name, sum / SAMPLES_COUNT]),
    );
    const all = [...this.#workloads]
      .sort(([a], [b]) => compareText(a, b))
      .map(([, tally]) => withWaits(tally));
    const workloads = all.filter(({ kind }) => kind !== "namespace");
    const namespaces = all.filter(({ kind, name }) => kind === "namespace" && this.#namespaces.has(name));
    return { stats: { rows, workloads, namespaces, utilization }, offers: this.#offers };
  }

  #timeOf(sample: number): number {
    return this.#from + (sample * (this.#until - this.#from)) / (SAMPLES_COUNT - 1);
  }

  /** The index of the first sample at or after `time`. */
  #sampleAt(time: number): number {
    const span = Math.max(1, this.#until - this.#from);
    return Math.max(0, Math.ceil(((time - this.#from) * (SAMPLES_COUNT - 1)) / span));
  }

  #recordWait(
    owner: Owner,
    outcome: "started" | "waiting" | "withdrawn",
    since: number,
    until: number,
  ): void {
    const requestedAt = Math.min(since, this.#until);
    for (const tally of this.#talliesOf(owner)) {
      tally[outcome] += 1;
      tally.waits.push(Math.min(until, this.#until) - requestedAt);
    }
    const first = this.#sampleAt(requestedAt);
    const last = this.#sampleAt(until);
    for (const { waitingChanges } of this.#roleAndFrameworkCounts(owner)) {
      waitingChanges[first] = (waitingChanges[first] ?? 0) + 1;
      waitingChanges[last] = (waitingChanges[last] ?? 0) - 1;
    }
  }

  #talliesOf(owner: Owner): readonly Tally[] {
    const { role, workload } = owner;
    return [
      ...this.#roleAndFrameworkCounts(owner),
      this.#workloadTally("namespace", role.split("/")[0] ?? role),
      ...(workload === undefined ? [] : [this.#workloadTally(workload.kind, workload.path)]),
    ];
  }

  #workloadTally(kind: WorkloadRow["kind"], name: string): Tally {
    return this.#workloads.getOrInsertComputed(`${name} ${kind}`, () => ({ kind, name, ...newTally() }));
  }

  #sample(state: ClusterState): void {
    const { allocator } = state;
    for (const name of state.namespaces.keys()) this.#namespaces.add(name);
    const offered = offeredAmounts(state);
    const roles = new Set<RoleName>();
    for (const { frameworkId, role } of allocator.clients.values()) {
      roles.add(role);
      const counts = this.#countsFor(role, frameworkId);
      counts.name = state.frameworks.get(frameworkId)?.spec.name ?? counts.name;
      const used = this.#recordShares(state, counts, allocatedOf(allocator, { frameworkId, role }), offered);
      for (const [name, total] of totals(allocator))
        if (total > 0)
          this.#utilization.set(name, (this.#utilization.get(name) ?? 0) + (used.get(name) ?? 0) / total);
    }
    for (const role of roles)
      this.#recordShares(state, this.#countsFor(role, null), allocatedOf(allocator, { role }), offered);
    this.#samples += 1;
  }

  /** Returns the amounts that tasks use. */
  #recordShares(
    state: ClusterState,
    counts: Counts,
    allocated: ReadonlyMap<string, number>,
    offered: ReadonlyMap<string, ReadonlyMap<string, number>>,
  ): ReadonlyMap<string, number> {
    const outstanding = offered.get(keyOf(counts)) ?? EMPTY;
    const used = new Map(
      [...allocated].map(([name, millis]) => [name, millis - (outstanding.get(name) ?? 0)]),
    );
    counts.shares[this.#samples] = dominantShare(state, used);
    counts.offered[this.#samples] = dominantShare(state, outstanding);
    return used;
  }

  #roleAndFrameworkCounts({ role, frameworkId }: Owner): readonly Counts[] {
    return [this.#countsFor(role, null), this.#countsFor(role, frameworkId)];
  }

  #countsFor(role: RoleName, frameworkId: FrameworkId | null): Counts {
    return this.#counts.getOrInsertComputed(keyOf({ role, frameworkId }), () => {
      const lists = { shares: [], offered: [], waitingChanges: [] };
      return { role, frameworkId, name: null, offers: 0, ...newTally(), ...lists };
    });
  }
}

const EMPTY: ReadonlyMap<string, number> = new Map();

/**
 * Sums the scalars of outstanding offers in thousandths, by framework within a role and by role including its children.
 * Optimistic offers hold no resources and are skipped.
 */
function offeredAmounts({ offers }: ClusterState): ReadonlyMap<string, ReadonlyMap<string, number>> {
  const sums = new Map<string, Map<string, number>>();
  for (const { role, frameworkId, resources, optimistic } of offers.values()) {
    if (optimistic === true) continue;
    const owners = [
      { role, frameworkId },
      ...[...withAncestors(role)].map((ancestor) => ({ role: ancestor, frameworkId: null })),
    ];
    for (const key of owners.map(keyOf)) {
      const amounts = sums.getOrInsertComputed(key, () => new Map<string, number>());
      for (const { name, value } of resources)
        if (value.kind === "scalar") amounts.set(name, (amounts.get(name) ?? 0) + value.millis);
    }
  }
  return sums;
}

/** The largest fraction of a cluster total, among the resources that count for fair sharing. */
function dominantShare({ allocator, policy }: ClusterState, amounts: ReadonlyMap<string, number>): number {
  let largest = 0;
  for (const [name, total] of totals(allocator)) {
    if (total === 0 || policy.fairShareExcluded.has(name)) continue;
    largest = Math.max(largest, (amounts.get(name) ?? 0) / total);
  }
  return largest;
}

function keyOf({ role, frameworkId }: Pick<Counts, "role" | "frameworkId">): string {
  // A role has no spaces.
  return `${role} ${frameworkId ?? ""}`;
}

function compareCounts(a: Counts, b: Counts): number {
  return compareText(a.role, b.role) || compareText(a.frameworkId ?? "", b.frameworkId ?? "");
}

function newTally(): Tally {
  return { started: 0, waiting: 0, withdrawn: 0, preempted: 0, lostCpuSeconds: 0, waits: [] };
}

function withWaits<Counted extends Tally>({ waits, ...counts }: Counted) {
  const sorted = waits.sort((a, b) => a - b);
  return {
    ...counts,
    meanWaitMs: sorted.length === 0 ? null : mean(sorted),
    p99WaitMs: sorted[Math.ceil(sorted.length * 0.99) - 1] ?? null,
  };
}

function toRow({ shares, offered, waitingChanges, ...counts }: Counts): StatsRow {
  const filled = Array.from({ length: SAMPLES_COUNT }, (_, at) => shares[at] ?? 0);
  let waitingNow = 0;
  const waitingTasks = filled.map((_, at) => {
    waitingNow += waitingChanges[at] ?? 0;
    return waitingNow;
  });
  return {
    ...withWaits(counts),
    meanShare: mean(filled),
    meanOffered: offered.reduce((sum, part) => sum + part, 0) / SAMPLES_COUNT,
    shares: filled,
    waitingTasks,
  };
}

/** The list must not be empty. */
export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
