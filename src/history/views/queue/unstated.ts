// Finds the waiting work that is not in the masters' queue. A framework states no demand for work that waits for a volume or
// for its next attempt, and no more than DEMANDS_MAX demands.

import { decidingCause } from "../../../explain/causes/format.ts";
import { isAtLimit } from "../../../explain/causes/model.ts";
import { QUEUED } from "../../../explain/queue/listing.ts";
import { visibleDemands } from "../../../explain/queue/report.ts";
import { containerRecords } from "../../../explain/stores/container-records.ts";
import { serviceDiagnoser } from "../../../explain/stores/diagnoses.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import { deferralOf } from "../../../explain/workloads/job.ts";
import type { Run, Task } from "../../../frameworks/jobs/core/model.ts";
import { queuedAt } from "../../../frameworks/jobs/core/queue/run-group.ts";
import type { PendingPods } from "../../../frameworks/kubernetes/core/summary.ts";
import { settingsOf } from "../../../frameworks/services/core/settings/settings.ts";
import { isBuiltIn, JOBS_FRAMEWORK } from "../../../kernel/built-in/frameworks.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { asId } from "../../../kernel/ids.ts";
import { frameworkOf } from "../../../state/lookups.ts";
import type { ClusterState, Framework } from "../../../state/model.ts";
import { DEMANDS_MAX } from "../../../state/scheduling/limits.ts";
import { unfilteredState } from "../../../state/visibility/unfiltered.ts";
import { activeRuns } from "../jobs.ts";
import { findSpec, serviceRows } from "../services.ts";
import type { QueueRow } from "./model.ts";
import { pendingFrameworks } from "./pending.ts";

interface Context {
  readonly state: ClusterState;
  readonly now: number;
  readonly inflate: Inflate;
  readonly stated: readonly Pick<QueueRow, "kind" | "workload" | "id">[];
  readonly pods: ReadonlyMap<Framework, PendingPods>;
}

type Reason = Pick<QueueRow, "reason" | "message">;

const NOT_STATED = "its framework has not queued it yet; see tepui why";

export function unstatedRows(context: Context): readonly QueueRow[] {
  return [
    ...services(context),
    ...containers(context),
    ...pods(context),
    ...frameworks(context),
    ...runs(context),
  ];
}

/** Lists every field, because spreading defaults is slow for 100,000 rows. */
function rowOf(
  fields: Pick<QueueRow, "kind" | "name" | "role" | "count" | "message"> & Partial<QueueRow>,
): QueueRow {
  return {
    position: null,
    kind: fields.kind,
    name: fields.name,
    workload: fields.workload ?? fields.name,
    id: fields.id ?? null,
    frameworkId: fields.frameworkId ?? null,
    role: fields.role,
    owner: fields.owner ?? null,
    count: fields.count,
    resources: fields.resources ?? {},
    priority: fields.priority ?? null,
    isGang: fields.isGang ?? false,
    waitingSince: fields.waitingSince ?? null,
    waitMs: fields.waitMs ?? null,
    reason: fields.reason ?? "not-stated",
    message: fields.message,
    expectedStart: null,
  };
}

function statedNames({ stated }: Context, kind: QueueRow["kind"]): ReadonlySet<string> {
  return new Set(stated.filter((each) => each.kind === kind).map(({ workload }) => workload));
}

function* services(context: Context): Generator<QueueRow> {
  const { state, inflate } = context;
  const stated = statedNames(context, "service");
  let diagnose: ReturnType<typeof serviceDiagnoser> | undefined;
  for (const { id: name, role, waiting: count, cpus, mem, state: status } of serviceRows(state, inflate)) {
    if (count === 0 || stated.has(name)) continue;
    diagnose ??= serviceDiagnoser(state, inflate);
    const causes = diagnose(name)?.causes ?? [];
    const limit = causes.find(isAtLimit);
    if (limit === undefined && status !== "waiting") continue;
    const message = decidingCause(causes)?.text ?? NOT_STATED;
    const reason = limit === undefined ? "not-stated" : "at-limit";
    const spec = findSpec(state, name, inflate);
    const terms = spec && { owner: spec.createdBy ?? null, priority: settingsOf(spec).priority };
    yield rowOf({ kind: "service", name, role, count, resources: { cpus, mem }, reason, message, ...terms });
  }
}

export function containerPath({
  namespace,
  name,
}: {
  readonly namespace: string;
  readonly name: string;
}): string {
  return namespace === "" ? `/${name}` : `/${namespace}/${name}`;
}

function* containers(context: Context): Generator<QueueRow> {
  const stated = statedNames(context, "container");
  for (const { namespace, name, goal, task, error, createdBy } of containerRecords(
    context.state,
    context.inflate,
  )) {
    const path = containerPath({ namespace, name });
    if (goal === "start" && task === undefined && !stated.has(path))
      yield rowOf({
        kind: "container",
        name: path,
        role: namespace || "*",
        owner: createdBy,
        count: 1,
        message: error || NOT_STATED,
      });
  }
}

function* pods({ state, now, pods: clusters }: Context): Generator<QueueRow> {
  for (const [{ id: frameworkId, spec }, { listed, unlisted }] of clusters) {
    const stated = new Set(visibleDemands(state, frameworkId).map(({ name }) => name));
    const common = { kind: "kubernetes", frameworkId, role: spec.roles.join() } as const;
    for (const { name, cpus, mem, priority, createdAt: waitingSince, reason: message } of listed) {
      if (stated.has(name)) continue;
      const waitMs = waitingSince === null ? null : Math.max(0, now - waitingSince);
      yield rowOf({
        ...common,
        name,
        count: 1,
        resources: { cpus, mem },
        priority,
        waitingSince,
        waitMs,
        message,
      });
    }
    const message = "too many pods are pending to list them all; see kubectl describe pod";
    if (unlisted > 0) yield rowOf({ ...common, name: `${spec.name} pods`, count: unlisted, message });
  }
}

function* frameworks({ state }: Context): Generator<QueueRow> {
  for (const { name, frameworkId, needs: resources } of pendingFrameworks(state)) {
    const { id, spec } = frameworkOf(state, asId(frameworkId));
    if (isBuiltIn(spec) || visibleDemands(state, id).length > 0) continue;
    const message = "it waits for offers, and does not state its tasks as demand";
    yield rowOf({
      kind: "framework",
      name,
      frameworkId,
      role: spec.roles.join(),
      owner: spec.principal,
      count: null,
      resources,
      message,
    });
  }
}

/** In the order in which the jobs framework states them. */
function runs({ state, now, inflate, stated }: Context): readonly QueueRow[] {
  const statedRuns = stated.filter(({ kind }) => kind === "job");
  // The demand of an old log has no id.
  const keys = new Set(statedRuns.map(({ id, workload }) => id ?? workload));
  const active = activeRuns(state, inflate, ({ id, jobId }) => !keys.has(id) && !keys.has(jobId));
  const usual = usualReason(state);
  const rows: QueueRow[] = [];
  for (const { run, tasks } of active) {
    const row = runRow(run, tasks, now, usual);
    if (row !== undefined) rows.push(row);
  }
  return rows.sort((a, b) => (b.priority ?? 0) - (a.priority ?? 0) || (b.waitMs ?? 0) - (a.waitMs ?? 0));
}

function usualReason(state: ClusterState): Reason {
  const whole = unfilteredState(state);
  // Each launch removes a demand until the next statement.
  const isFull = whole.preemption.statements
    .values()
    .some(
      ({ frameworkId, demands }) =>
        demands.length > DEMANDS_MAX / 2 && frameworkOf(whole, frameworkId).spec.name === JOBS_FRAMEWORK,
    );
  return isFull
    ? { reason: QUEUED.kind, message: QUEUED.text }
    : { reason: "not-stated", message: NOT_STATED };
}

function runRow(run: Run, tasks: readonly Task[], now: number, usual: Reason): QueueRow | undefined {
  const { id, jobId, work } = run;
  const { instances, parallel = instances, role = "*", cpus, mem, gpus, priority, gang = false } = work;
  const delayed = tasks.filter(({ phase }) => phase === "waiting");
  const live = tasks.filter(({ phase }) => phase === "live").length;
  const count = Math.min(parallel - live, instances - tasks.length + delayed.length);
  if (!(count > 0)) return undefined;
  const { reason, message } = deferralReason(run) ?? retryReason(delayed) ?? usual;
  return rowOf({
    kind: "job",
    name: jobName(jobId),
    workload: jobId,
    owner: run.createdBy ?? null,
    id,
    role,
    count,
    resources: gpus > 0 ? { cpus, mem, gpus } : { cpus, mem },
    priority,
    isGang: gang,
    waitingSince: queuedAt(run),
    waitMs: Math.max(0, now - queuedAt(run)),
    reason,
    message,
  });
}

function deferralReason(run: Run): Reason | undefined {
  const [cause] = deferralOf(run) ?? [];
  return cause && { reason: cause.kind, message: cause.message };
}

function retryReason(delayed: readonly Task[]): Reason | undefined {
  const task = delayed.find(({ retryAt }) => retryAt !== undefined);
  if (task === undefined) return undefined;
  const { cause, index, state, message = state } = task;
  return cause === "namespace-limit"
    ? { reason: "at-limit", message }
    : { reason: "not-stated", message: `task ${index} waits for its next attempt: ${message}` };
}
