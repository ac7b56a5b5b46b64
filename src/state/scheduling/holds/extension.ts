// Decides whether running tasks get a longer time limit. Holds and backfill were planned with the present limits, so an
// extension must not delay the start of a hold.
import { namespaceNameOf } from "../../../access/namespaces.ts";
import { checkTimeLimit, formatTimeLimit } from "../../../access/time-limits.ts";
import { add, contains, exclusiveOf, sum } from "../../../allocator/index.ts";
import type { AgentId, Millis } from "../../../kernel/ids.ts";
import { minOf } from "../../../kernel/lists.ts";
import { accepted, type Decision, rejected } from "../../decide/decision.ts";
import { NOT_FINALIZED } from "../../decide/format.ts";
import { TIME_LIMITS_SINCE } from "../../format.ts";
import { findTask, isConnected } from "../../lookups.ts";
import type { ClusterState, Task } from "../../model.ts";
import { isTerminal } from "../../statuses.ts";
import { runLimitMsOf } from "../demand/terms.ts";
import type { ExtendTasks, QueueHold } from "../queue-model.ts";
import { Ledger } from "../shares/ledger.ts";
import { Occupancy } from "../shares/occupancy.ts";
import { topOf } from "../shares/shares.ts";
import { leavesFor } from "../shares/withheld.ts";

/** Skips the tasks that have ended, are being killed, or have this limit already. */
export function decideExtendTasks(state: ClusterState, command: ExtendTasks, now: Millis): Decision {
  const { frameworkId, taskIds, timeLimitMs } = command;
  if (state.format < TIME_LIMITS_SINCE) return rejected("operation-conflict", NOT_FINALIZED);
  if (!state.frameworks.has(frameworkId))
    return rejected("framework-unknown", `Unknown framework ${frameworkId}`);
  const tasks = [...new Set(taskIds)]
    .flatMap((id) => findTask(state, frameworkId, id) ?? [])
    .filter((task) => !isTerminal(task.state) && task.kill === null && runLimitMsOf(task) !== timeLimitMs);
  const refusal =
    tasks.map((task) => checkTask(state, task, timeLimitMs, now)).find((each) => each !== null) ??
    checkHolds(state, tasks, timeLimitMs, now);
  if (refusal !== null) return rejected("operation-conflict", refusal);
  return accepted(
    tasks.map(({ id }) => ({ kind: "TaskTimeLimitExtended", frameworkId, taskId: id, timeLimitMs })),
  );
}

function checkTask(state: ClusterState, task: Task, timeLimitMs: number, now: Millis): string | null {
  const { id, deadline, terms, executorId, agentId, role } = task;
  if (executorId !== null) return `Task ${id} has an executor, which enforces its time limit`;
  if (deadline === undefined) return `Task ${id} is running without a time limit`;
  if (timeLimitMs < runLimitMsOf(task))
    return `Task ${id} is running with a time limit of ${limitText(runLimitMsOf(task))}, which can only be extended`;
  if (deadline.overrunAt - (terms?.graceMs ?? 0) <= now)
    return `Task ${id} has already reached its time limit`;
  if (!isConnected(state.agents.get(agentId))) return `The agent of task ${id} is disconnected`;
  const namespace = state.namespaces.get(namespaceNameOf(role));
  return namespace === undefined ? null : checkTimeLimit(namespace, timeLimitMs / 1_000);
}

/** The message does not name the holder, which may belong to another namespace. */
function checkHolds(
  state: ClusterState,
  tasks: readonly Task[],
  timeLimitMs: number,
  now: Millis,
): string | null {
  const ledger = new Ledger(state);
  const others = new Occupancy(state, now, new Set([...ledger.victims, ...tasks]));
  const longestMs = minOf(
    [...state.preemption.holds.values()].flatMap((hold) => {
      const agentIds = new Set(hold.parts.map(({ agentId }) => agentId));
      return tasks.flatMap((task) => {
        const { endsBy, yieldsTo } = others.endOf(task);
        if (hold.startAt === null || endsBy === null || endsBy > hold.startAt || yieldsTo(hold.id)) return [];
        const isAwaited =
          (hold.awaitsQuota && topOf(task.role) === topOf(hold.role)) ||
          (agentIds.has(task.agentId) && !hasRoomAtStart(ledger, others, hold, task.agentId));
        return isAwaited ? runLimitMsOf(task) + hold.startAt - endsBy : [];
      });
    }),
  );
  return timeLimitMs <= longestMs
    ? null
    : `The resources are promised to waiting work, so the time limit can be at most ${limitText(longestMs)}. See tepui queue`;
}

/** Whether the other tasks leave enough for the hold, and for those that may start before it. */
function hasRoomAtStart(ledger: Ledger, others: Occupancy, hold: QueueHold, agentId: AgentId): boolean {
  const parts = [...ledger.state.preemption.holds.values()]
    .filter(({ startAt }) => (startAt ?? 0) <= (hold.startAt ?? 0))
    .flatMap((each) => each.parts.filter((part) => part.agentId === agentId));
  const leaving = others.on(agentId).filter((each) => leavesFor(each, hold));
  const room = add(ledger.room(agentId), sum(leaving.map(({ resources }) => resources)));
  return contains(room, exclusiveOf(sum(parts.map(({ resources }) => resources))));
}

function limitText(ms: number): string {
  return formatTimeLimit(Math.floor(ms / 1_000));
}
