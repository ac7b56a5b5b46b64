// The view of pending workloads: their resource requests, and whether any agent can fit them.

import { type MinAllocatable, type Resources, scalarOf } from "../../allocator/index.ts";
import { causeLine } from "../../frameworks/diagnosis/format.ts";
import { workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { asId, type FrameworkId } from "../../kernel/ids.ts";
import type { ClusterState, Framework } from "../../state/model.ts";
import { reportDemand, visibleDemands } from "../../state/scheduling/reports/report.ts";
import { diagnoseByName } from "./diagnoses.ts";
import { jobRows } from "./jobs.ts";
import { serviceRows } from "./services.ts";
import type { Inflate } from "./store-records.ts";

/** Amounts by resource name; empty if the framework has not declared a request. */
export type ResourceRequest = Readonly<Record<string, number>>;

export interface PendingRow {
  readonly kind: "framework" | "service" | "job";
  readonly id: string;
  readonly name: string;
  /** The framework that receives the offers for this workload. */
  readonly frameworkId: string;
  readonly needs: ResourceRequest;
  readonly room: ResourceFit;
}

export type PendingWorkload = Omit<PendingRow, "room">;

/** Whether the request fits on any agent, considering only resource amounts. */
export type ResourceFit =
  | { readonly kind: "no-agents" }
  /** No agent has more than `largest` of the resource `name`, even without tasks. */
  | { readonly kind: "too-large"; readonly name: string; readonly wanted: number; readonly largest: number }
  /** No single agent has all of the requested resources. */
  | { readonly kind: "nowhere-together" }
  /** This many agents are large enough, but none has enough free resources. */
  | { readonly kind: "full"; readonly agents: number }
  /** This many agents have enough free resources, so something else blocks the placement. */
  | { readonly kind: "free"; readonly agents: number };

const MILLIS = 1_000;
const ROWS_MAX = 20;
/** The framework names of the built-in schedulers. Their services and jobs are listed individually. */
export const BUILT_IN_FRAMEWORKS = { service: "marathon", job: "jobs", container: "docker" } as const;

/** Returns the first rows and the total count. */
export function pendingView(state: ClusterState, inflate: Inflate) {
  const all = [...pendingWorkloads(state, inflate)];
  const rows: readonly PendingRow[] = all
    .slice(0, ROWS_MAX)
    .map((item) => ({ ...item, room: checkFit(state, item.needs), causes: causesOf(state, item, inflate) }));
  return { total: all.length, rows };
}

function causesOf(
  state: ClusterState,
  { kind, id, name }: PendingWorkload,
  inflate: Inflate,
): readonly string[] {
  if (kind === "framework") return demandCauses(state, asId(id));
  return (
    diagnoseByName(state, name, inflate)
      .find((item) => item.kind === kind)
      ?.causes.map(causeLine) ?? []
  );
}

function demandCauses(state: ClusterState, frameworkId: FrameworkId): readonly string[] {
  const [demand] = visibleDemands(state, frameworkId);
  if (demand === undefined) return [];
  const { text, queue } = reportDemand(state, state.time, frameworkId, demand);
  return [`preemption: ${text}`, ...(queue === undefined ? [] : [`queue: ${queue.text}`])];
}

/**
 * Finds a pending service or job by name. It has no task yet that could identify it. Service IDs start with a slash.
 */
export function findPendingWorkload(
  state: ClusterState,
  name: string,
  inflate: Inflate,
): PendingWorkload | null {
  const matches = (item: PendingWorkload) =>
    item.kind !== "framework" && [name, `/${name}`].includes(item.name);
  return [...pendingWorkloads(state, inflate)].find(matches) ?? null;
}

/** Formats a request as a resource string: `cpus:1;mem:128`. */
export function formatResourceRequest(needs: ResourceRequest): string {
  return Object.entries(needs)
    .map(([name, amount]) => `${name}:${amount}`)
    .join(";");
}

function* pendingWorkloads(state: ClusterState, inflate: Inflate): Generator<PendingWorkload> {
  yield* pendingFrameworks(state);
  yield* pendingFromRows("service", serviceRows(state, inflate));
  yield* pendingFromRows("job", jobRows(state, inflate));
}

export function* pendingFrameworks(state: ClusterState): Generator<PendingWorkload> {
  for (const framework of state.frameworks.values()) {
    const { id, spec } = framework;
    if (workloadsOf(spec).workloads !== undefined) continue;
    const [demand] = visibleDemands(state, id);
    if (demand === undefined && !isWaitingForOffers(framework)) continue;
    const needs =
      demand === undefined ? toResourceRequest(spec.minimums?.[0]?.minimum) : amountsOf(demand.resources);
    if (Object.keys(needs).length === 0 && !hasNoTasksOrFilters(state, framework)) continue;
    yield { kind: "framework", id, name: spec.name.replace(/^run /, ""), frameworkId: id, needs };
  }
}

interface WorkloadRow {
  readonly id: string;
  readonly state: string;
  readonly cpus: number;
  readonly mem: number;
}

function* pendingFromRows(kind: "service" | "job", rows: Iterable<WorkloadRow>): Generator<PendingWorkload> {
  for (const { id, state, cpus, mem } of rows)
    if (state === "waiting")
      yield { kind, id, name: id, frameworkId: BUILT_IN_FRAMEWORKS[kind], needs: { cpus, mem } };
}

/** Whether the framework is connected and requests offers, but has none. */
export function isWaitingForOffers({ spec, connection, suppressedRoles, offers }: Framework): boolean {
  const wantsOffers = spec.roles.some((role) => !suppressedRoles.includes(role));
  return connection.kind === "connected" && wantsOffers && offers.size === 0;
}

/** Whether the framework has no tasks and no filters. A framework that declines offers is assumed to need nothing. */
function hasNoTasksOrFilters({ allocator }: ClusterState, { id, tasks }: Framework): boolean {
  const clients = allocator.frameworks.get(id)?.clients.values() ?? [];
  return (
    tasks.size === 0 && [...clients].every((client) => allocator.clients.get(client)?.filtered.size === 0)
  );
}

export function amountsOf(resources: Resources): ResourceRequest {
  const scalars = resources.filter(({ value }) => value.kind === "scalar");
  return Object.fromEntries(scalars.map(({ name }) => [name, scalarOf(resources, name) / MILLIS]));
}

export function toResourceRequest(minimum: MinAllocatable | undefined): ResourceRequest {
  const [first = {}] = minimum ?? [];
  return Object.fromEntries(Object.entries(first).map(([name, millis]) => [name, millis / MILLIS]));
}

export function checkFit({ allocator }: ClusterState, needs: ResourceRequest): ResourceFit {
  const requested = Object.entries(needs).map(([name, amount]) => [name, amount * MILLIS] as const);
  const largest = new Map<string, number>();
  const counts = { agents: 0, able: 0, free: 0 };
  for (const { total, free, active } of allocator.agents.values()) {
    if (!active) continue;
    counts.agents += 1;
    const satisfied = requested.filter(([name, millis]) => {
      const capacity = scalarOf(total, name);
      largest.set(name, Math.max(largest.get(name) ?? 0, capacity));
      return capacity >= millis;
    });
    if (satisfied.length < requested.length) continue;
    counts.able += 1;
    if (free.length > 0 && requested.every(([name, millis]) => scalarOf(free, name) >= millis))
      counts.free += 1;
  }
  if (counts.agents === 0) return { kind: "no-agents" };
  if (counts.free > 0) return { kind: "free", agents: counts.free };
  if (counts.able > 0) return { kind: "full", agents: counts.able };
  const [name, millis] = requested.find(([item, amount]) => (largest.get(item) ?? 0) < amount) ?? ["", 0];
  return name === ""
    ? { kind: "nowhere-together" }
    : { kind: "too-large", name, wanted: millis / MILLIS, largest: (largest.get(name) ?? 0) / MILLIS };
}
