// The view of pending workloads: their resource requests, and why they wait.

import { type MinAllocatable, type Resources, scalarOf } from "../../../allocator/index.ts";
import { causeLine, decidingCause } from "../../../explain/causes/format.ts";
import { requestReason } from "../../../explain/cluster/why.ts";
import { reportDemand } from "../../../explain/queue/demand-report.ts";
import { visibleDemands } from "../../../explain/queue/report.ts";
import { jobDiagnosis, serviceDiagnoser } from "../../../explain/stores/diagnoses.ts";
import { createDiagnosisEnvironment } from "../../../explain/stores/environment.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import { needsOf, scalarResources } from "../../../frameworks/sdk/placement/needs.ts";
import { workloadsOf } from "../../../kernel/built-in/frameworks.ts";
import { asId, type FrameworkId } from "../../../kernel/ids.ts";
import { maxOf } from "../../../kernel/lists.ts";
import type { WaitReason } from "../../../placement/reason.ts";
import { regularScalarOf, withoutRevocable } from "../../../placement/resources/revocable.ts";
import { checkRoom } from "../../../placement/room.ts";
import type { ClusterState, Framework } from "../../../state/model.ts";
import { jobRows } from "../jobs.ts";
import { waitingServiceRows } from "../services.ts";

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
  /** The deciding cause and its remedy. Null if it is unknown. */
  readonly reason: string | null;
  readonly causes: readonly string[];
}

export type PendingWorkload = Omit<PendingRow, "room" | "reason" | "causes">;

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
export const BUILT_IN_FRAMEWORKS = {
  service: "marathon",
  job: "jobs",
  container: "docker",
  kubernetes: "kubernetes",
} as const;

/** Returns the first rows and the total count. The reason of each row reads all agents. */
export function pendingView(state: ClusterState, inflate: Inflate, limit = ROWS_MAX) {
  const all = [...pendingWorkloads(state, inflate)];
  const diagnose = diagnoserOf(state, inflate);
  const fits = new Map<string, ResourceFit>();
  const fitOf = (needs: ResourceRequest) =>
    fits.getOrInsertComputed(formatResourceRequest(needs), () => checkFit(state, needs));
  const rows: readonly PendingRow[] = all
    .slice(0, Math.min(limit, ROWS_MAX))
    .map((item) => ({ ...item, room: fitOf(item.needs), ...causesOf(state, item, diagnose) }));
  return { total: all.length, rows };
}

/** The rows share what their diagnoses read. */
function diagnoserOf(state: ClusterState, inflate: Inflate) {
  const jobs = createDiagnosisEnvironment(state, BUILT_IN_FRAMEWORKS.job);
  let services: ReturnType<typeof serviceDiagnoser> | undefined;
  return (kind: "service" | "job", name: string) => {
    if (kind === "job") return jobDiagnosis(state, name, inflate, undefined, jobs);
    services ??= serviceDiagnoser(state, inflate);
    return services(name);
  };
}

function causesOf(
  state: ClusterState,
  { kind, id, name, needs }: PendingWorkload,
  diagnose: ReturnType<typeof diagnoserOf>,
): Pick<PendingRow, "reason" | "causes"> {
  if (kind !== "framework") {
    const causes = diagnose(kind, name)?.causes ?? [];
    return { reason: decidingCause(causes)?.text ?? null, causes: causes.map(causeLine) };
  }
  const reason = frameworkReason(state, asId(id), needs);
  return {
    reason: reason?.text ?? null,
    causes: reason === undefined ? [] : [reason.text, ...reason.details],
  };
}

export function frameworkReason(
  state: ClusterState,
  id: FrameworkId,
  needs: ResourceRequest,
): WaitReason | undefined {
  const [demand] = visibleDemands(state, id);
  return demand === undefined
    ? requestReason(state, state.time, state.frameworks.get(id), scalarResources(needs))
    : reportDemand(state, state.time, id, demand).reason;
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
  yield* pendingFromRows("service", waitingServiceRows(state, inflate));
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

/** A summary of the agents' refusals. It ignores reservations, because the request has no role. */
export function checkFit(state: ClusterState, request: ResourceRequest): ResourceFit {
  const needs = needsOf({ resources: request });
  const check = (room: Resources) => checkRoom(needs, scalarResources(amountsOf(withoutRevocable(room))));
  const agents = [...state.allocator.agents.values()].filter(({ active }) => active);
  const able = agents.filter(({ total }) => check(total) === null);
  const free = able.filter((each) => each.free.length > 0 && check(each.free) === null).length;
  if (agents.length === 0) return { kind: "no-agents" };
  if (able.length > 0)
    return free > 0 ? { kind: "free", agents: free } : { kind: "full", agents: able.length };
  const most = (name: string) => [
    name,
    maxOf(agents.map(({ total }) => regularScalarOf(total, name))) / MILLIS,
  ];
  const refusal = checkRoom(needs, scalarResources(Object.fromEntries(Object.keys(request).map(most))));
  if (refusal?.kind !== "resource") return { kind: "nowhere-together" };
  return {
    kind: "too-large",
    name: refusal.name,
    wanted: refusal.needed / MILLIS,
    largest: refusal.available / MILLIS,
  };
}
