// The marks of a service's failed tasks. A service stores only its last failure, so the others of the same write are
// found in the records of their instances.

import { failureKind, statusText } from "../../explain/causes/failure.ts";
import { tryDecode } from "../../frameworks/runtime/records/codec.ts";
import type { RecordedFailure } from "../../frameworks/services/core/instances/failures.ts";
import { instanceIdOf } from "../../frameworks/services/core/tasks/find-task.ts";
import type { Instance, InstanceTask } from "../../frameworks/services/model.ts";
import { SERVICES_RECORDS } from "../../frameworks/services/store/records.ts";
import { agentOfPlace } from "../../frameworks/shared/placement/place.ts";
import { shownName } from "../../kernel/agents/name.ts";
import { endFields } from "../../kernel/declarations/launch-failure.ts";
import { asId } from "../../kernel/ids.ts";
import type { FailedTask, MarkContent } from "./model.ts";
import type { KeyChange, StoreChange } from "./store-change.ts";
import { atPath } from "./subjects.ts";

type Failure = Omit<RecordedFailure, "specVersion" | "at">;

interface InstanceRecords {
  readonly changes: readonly KeyChange[];
  before(id: string): string | undefined;
}

/** The other states are the agent's fault, and have a mark of their own. */
const ACTIONS = new Map([
  ["TASK_FAILED", "crashed"],
  ["TASK_ERROR", "failed to launch"],
  ["TASK_FINISHED", "exited"],
  ["TASK_KILLED", "failed its health check"],
]);

export function failureMarks(
  change: StoreChange,
  failures: readonly KeyChange[],
  instances: InstanceRecords,
): readonly MarkContent[] {
  const recorded = new Map<string, readonly [last: Failure, previous: Failure | undefined]>();
  for (const { id, before, after } of failures) {
    const [previous, last] = [before, after].map((text) => tryDecode(SERVICES_RECORDS.failure, text));
    if (last !== undefined && last.taskId !== previous?.taskId) recorded.set(id, [last, previous]);
  }
  if (recorded.size === 0) return [];
  const others = instances.changes.flatMap(({ before, after }) => {
    const [old, next] = [before, after].map((text) => tryDecode(SERVICES_RECORDS.instance, text));
    const marked = old && recorded.get(old.specId)?.map((each) => each?.taskId);
    if (old === undefined || marked === undefined || tasksOf(old).some(({ id }) => marked.includes(id)))
      return [];
    return marksOf(change, instances, old.specId, failureOf(change, old, next));
  });
  return [...others, ...[...recorded].flatMap(([id, [last]]) => marksOf(change, instances, id, last))];
}

function marksOf(
  change: StoreChange,
  instances: InstanceRecords,
  id: string,
  failure: Failure | undefined,
): readonly MarkContent[] {
  const action = ACTIONS.get(failure?.state ?? "");
  if (failure === undefined || action === undefined) return [];
  const { taskId, agentId, state } = failure;
  const host = shownName(failure);
  const message = statusText(failure);
  return [
    {
      ...atPath("service", id),
      kind: "failure",
      severity: "critical",
      action: state === "TASK_FAILED" && failureKind(failure) !== "crash-loop" ? "failed to start" : action,
      host,
      failed: failedTask(
        change,
        instances.before(instanceIdOf(taskId) ?? ""),
        taskId,
        state === "TASK_KILLED",
      ),
      detail: `on ${host}${message ? `: ${message}` : ""}`,
      names: [taskId, agentId, host],
    },
  ];
}

const UNHEALTHY = '"isHealthy":false';

/** An instance may stay unhealthy for long before it is killed, or forever. */
export function unhealthyMark(change: StoreChange, { before, after }: KeyChange): MarkContent | null {
  // This avoids parsing healthy instances, which are nearly all.
  if (!after?.includes(UNHEALTHY) || before?.includes(UNHEALTHY)) return null;
  const instance = tryDecode(SERVICES_RECORDS.instance, after);
  const task = tasksOf(instance).find(({ health }) => health?.isHealthy === false);
  if (instance?.condition !== "Running" || instance.place === undefined || task === undefined) return null;
  const { agentId } = instance.place;
  const host = shownName(agentOfPlace(instance.place));
  return {
    ...atPath("service", instance.specId),
    kind: "failure",
    severity: "warning",
    action: "became unhealthy",
    host,
    failed: failedTask(change, before, task.id, true),
    detail: `on ${host}`,
    names: [task.id, agentId, host],
  };
}

/** @param record of the task's instance, before the write */
function failedTask(
  change: StoreChange,
  record: string | undefined,
  id: string,
  failsCheck: boolean,
): FailedTask {
  const instance = tryDecode(SERVICES_RECORDS.instance, record);
  const { startedAt, health } = tasksOf(instance).find((task) => task.id === id) ?? {};
  const hasResult = failsCheck || health !== undefined || startedAt === undefined;
  const hasPassed = hasResult ? health?.firstSuccess !== undefined : undefined;
  return { taskId: id, launchedAt: reportedTask(change, { id })?.launchedAt, hasPassed };
}

function failureOf(change: StoreChange, old: Instance, next: Instance | undefined): Failure | undefined {
  if (old.place === undefined || old.condition === "Scheduled") return undefined;
  const hasEnded = next?.incarnation !== old.incarnation || next.condition === "Scheduled";
  for (const task of tasksOf(old)) {
    const after = tasksOf(next).find(({ id }) => id === task.id);
    const place = { taskId: task.id, ...agentOfPlace(old.place) };
    if (task.kill === undefined && after?.kill?.cause === "health-check")
      return { ...place, state: "TASK_KILLED", message: after.kill.detail ?? "" };
    const reported = reportedTask(change, task);
    const state = after?.state ?? reported?.state ?? task.state;
    const isUnwanted =
      state === "TASK_FINISHED" && old.condition !== "Killing" && next?.outcome !== "complete";
    const isUnhealthy =
      state === "TASK_KILLED" && task.kill === undefined && after?.killCause === "health-check";
    if (hasEnded && (state === "TASK_FAILED" || state === "TASK_ERROR" || isUnwanted || isUnhealthy)) {
      const hasRun = reported?.statuses.some((each) => each.state === "TASK_RUNNING") === true;
      const neverStarted = !hasRun && (old.condition === "Provisioned" || old.condition === "Staging");
      return { ...place, ...endFields(after ?? {}), state, message: after?.message ?? "", neverStarted };
    }
  }
  return undefined;
}

/** For an instance that the same write removes or relaunches. The master keeps its task until after the write. */
function reportedTask(change: StoreChange, { id }: Pick<InstanceTask, "id">) {
  const frameworkId = tryDecode(SERVICES_RECORDS.framework, change.before("framework")) ?? "";
  return change.state.frameworks.get(asId(frameworkId))?.tasks.get(asId(id));
}

function tasksOf(instance: Instance | undefined): readonly InstanceTask[] {
  return Object.values(instance?.tasks ?? {});
}
