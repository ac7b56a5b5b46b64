// Lists the waiting work: the masters' queue in order, and then the work that its framework has not stated as demand.

import { type Cause, isTransient } from "../../../explain/causes/model.ts";
import { listQueue, QUEUED, type QueueEntry } from "../../../explain/queue/listing.ts";
import { visibleDemands } from "../../../explain/queue/report.ts";
import { reportRestartHold } from "../../../explain/queue/restart-holds.ts";
import { serviceDiagnoser } from "../../../explain/stores/diagnoses.ts";
import { createDiagnosisEnvironment } from "../../../explain/stores/environment.ts";
import { findRun } from "../../../explain/stores/runs.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import { absentVolumeReasons } from "../../../explain/stores/volume-causes.ts";
import { taskOfRun } from "../../../explain/workloads/job.ts";
import type { PendingPods } from "../../../frameworks/kubernetes/core/summary.ts";
import { builtInKindOf } from "../../../kernel/built-in/frameworks.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { asId, type FrameworkId, type Millis } from "../../../kernel/ids.ts";
import { usesRevocable } from "../../../placement/resources/revocable.ts";
import { frameworkOf } from "../../../state/lookups.ts";
import type { ClusterState } from "../../../state/model.ts";
import type { Demand } from "../../../state/scheduling/model.ts";
import { unfilteredState } from "../../../state/visibility/unfiltered.ts";
import { UNSTATED_EXPLAINED_MAX } from "../../limits.ts";
import { type ListQuery, paginate } from "../paginate.ts";
import { podReasons } from "../pool/kubernetes.ts";
import type { QueuePage, QueueRow } from "./model.ts";
import { ownerReader } from "./owners.ts";
import { amountsOf, frameworkReason } from "./pending.ts";
import { unstatedRows } from "./unstated.ts";

const KINDS = { services: "service", jobs: "job", docker: "container", kubernetes: "kubernetes" } as const;

/** @param now wall-clock time, not before the state's */
export function queueView(state: ClusterState, now: number, query: ListQuery, inflate: Inflate): QueuePage {
  const statements = [...unfilteredState(state).preemption.statements.values()];
  const length = statements.reduce((all, { demands }) => all + demands.length, 0);
  const stated = statements.flatMap(({ frameworkId }) =>
    visibleDemands(state, frameworkId).map((demand) => ({
      ...identify(state, frameworkId, demand),
      id: demand.id ?? null,
    })),
  );
  const pods = new Map(
    [...podReasons(state)].map(([cluster, pending]) => [cluster, withVolumeReasons(state, pending, now)]),
  );
  const unstated = unstatedRows({ state, now, inflate, stated, pods });
  // Every page of the web UI shows the total, which needs no forecast.
  const isTotal = query.limit === 0 && !query.search && Object.keys(query.only ?? {}).length === 0;
  if (isTotal) return { now, length, total: stated.length + unstated.length, rows: [] };
  const entries = stated.length === 0 ? [] : listQueue(state, (state.time + now - state.wall) as Millis);
  const notes = new Map(
    [...pods].flatMap(([{ id }, { listed }]) => listed.map(({ name, reason }) => [`${id} ${name}`, reason])),
  );
  const ownerOf = ownerReader(state, inflate);
  const rows = entries
    .map((entry) => withNote(rowOf(state, entry), notes.get(`${entry.frameworkId} ${entry.name}`)))
    .map((row) => ({ ...row, owner: row.owner ?? ownerOf(row) ?? null }));
  const explain = rowExplainer(state, inflate);
  const explained = [
    ...rows.map(explain),
    ...unstated.map((row, at) => (at < UNSTATED_EXPLAINED_MAX ? explain(row) : row)),
  ];
  return { now, length, ...paginate(explained, query), ...restartHoldsOf(state, query) };
}

function restartHoldsOf(state: ClusterState, query: ListQuery): Pick<QueuePage, "restartHolds"> {
  const all = [...unfilteredState(state).preemption.restartHolds.values()].flatMap((hold) => {
    const [{ name, ...report }, { role }] = [reportRestartHold(state, hold), hold];
    if (name === null) return [];
    return {
      ...identify(state, hold.frameworkId, { name, role }),
      role,
      resources: amountsOf(hold.resources),
      ...report,
    };
  });
  const { rows } = paginate(all, { ...query, offset: 0 });
  return rows.length === 0 ? {} : { restartHolds: rows };
}

/** Uses the definitions, as `tepui why` does. They tell more than demand, such as which constraint excludes an agent. */
function rowExplainer(state: ClusterState, inflate: Inflate): (row: QueueRow) => QueueRow {
  const jobs = createDiagnosisEnvironment(state, "jobs");
  let diagnose: ReturnType<typeof serviceDiagnoser> | undefined;
  const causesOf = ({ kind, workload, id, position, frameworkId, resources }: QueueRow): readonly Cause[] => {
    if (kind === "framework" && position === null)
      return [frameworkReason(state, asId(frameworkId ?? ""), resources) ?? []].flat();
    const run = kind === "job" ? findRun(state, id ?? "", inflate) : undefined;
    if (kind !== "service") return run === undefined ? [] : jobs.placement(taskOfRun(run));
    diagnose ??= serviceDiagnoser(state, inflate);
    return diagnose(workload)?.causes ?? [];
  };
  return (row) => {
    if (row.cause === undefined && row.reason !== "not-stated") return row;
    const cause = causesOf(row).find((each) => "remedy" in each);
    return cause === undefined || isTransient(cause) ? row : { ...row, message: cause.text, cause };
  };
}

function withVolumeReasons(state: ClusterState, pods: PendingPods, now: number): PendingPods {
  const listed = pods.listed.map((pod) => ({
    ...pod,
    reason: [pod.reason, ...absentVolumeReasons(state, pod.volumes ?? [], now)].join(". "),
  }));
  return { ...pods, listed };
}

function withNote(row: QueueRow, note: string | undefined): QueueRow {
  return note === undefined ? row : { ...row, note, message: `${row.message}; ${note}` };
}

export function identify(
  state: ClusterState,
  frameworkId: FrameworkId,
  { name, role }: Pick<Demand, "name" | "role">,
): Pick<QueueRow, "kind" | "name" | "workload"> {
  const builtIn = builtInKindOf(frameworkOf(unfilteredState(state), frameworkId).spec);
  const kind = builtIn === undefined ? "framework" : KINDS[builtIn];
  if (kind === "job") return { kind, name: jobName(name), workload: name };
  const path = kind !== "container" ? name : role === "*" ? `/${name}` : `/${role}/${name}`;
  const shown = path || (state.frameworks.get(frameworkId)?.spec.name ?? frameworkId);
  return { kind, name: shown, workload: shown };
}

function rowOf(state: ClusterState, entry: QueueEntry): QueueRow {
  const { position, id, frameworkId, role, count, priority, isGang, waitingSince, waitMs } = entry;
  // No hold can be planned behind another one, but the forecast sees that the tasks in the way end.
  const isBehind = entry.reason.kind === "lasting-tasks" && entry.expectedStart !== null;
  const reason = isBehind ? QUEUED : entry.reason;
  // The forecast assumes that a framework launches what it is offered.
  const isRefused = reason.kind === "backs-off" || reason.kind === "at-limit";
  const isImmediate = (entry.expectedStart ?? Infinity) <= waitingSince + waitMs;
  return {
    position,
    ...identify(state, frameworkId, entry),
    id,
    frameworkId,
    role,
    owner: entry.owner,
    count,
    resources: amountsOf(entry.resources),
    priority,
    isGang,
    ...(usesRevocable(entry) && { isRevocable: true }),
    waitingSince: Math.round(waitingSince),
    waitMs: Math.round(waitMs),
    reason: reason.kind,
    message: entry.reason.text,
    ...(entry.cause && { cause: entry.cause }),
    expectedStart:
      entry.expectedStart === null || (isRefused && isImmediate) ? null : Math.round(entry.expectedStart),
  };
}
