// A move is not growth: a task that stops once its replacement is ready does not count against that replacement. Since format 14.
//
// A replacement gets credit for one task only, and the tasks of all other moves still count. A role therefore exceeds its
// guarantee or its limit by at most one task, and moves at the limit take turns.

import { add, NO_RESOURCES, type Resources, sum, without } from "../../../allocator/index.ts";
import type { FrameworkId, RoleName } from "../../../kernel/ids.ts";
import { findExecutor, findTask, frameworkOf } from "../../lookups.ts";
import type { ClusterState, Task } from "../../model.ts";
import { topLevelRole } from "../../namespaces/held.ts";
import { demandNameOf } from "./lookups.ts";
import type { Restart, RestartGroup } from "./model.ts";

interface Move extends RestartGroup {
  /** Of the replacement's demand. */
  readonly name: string;
  /** A task, or the tasks of a task group. */
  readonly tasks: readonly Task[];
}

type IsOwn = (group: Omit<Move, "tasks">) => boolean;

/** Statements are immutable, and few of their restarts are moves. */
const STATED = new WeakMap<readonly Restart[], readonly Restart[]>();

/** Returns the resources that do not count against the next task of this work. */
export function moveCreditOf(
  state: ClusterState,
  frameworkId: FrameworkId,
  { role, name }: { readonly role: RoleName; readonly name: string },
): Resources {
  return creditedMoves(state, role, (each) => each.frameworkId === frameworkId && each.name === name)
    .map(({ tasks }) => quotaUsedBy(state, tasks))
    .reduce((largest, each) => add(largest, without(each, largest)), NO_RESOURCES);
}

/**
 * Returns the moves of which the largest is credited. For the restart of a task, those are all moves of its team: one of
 * them may have taken the team beyond its limit, and must not keep the task down.
 */
export function creditedMoves(state: ClusterState, role: string, isOwn: IsOwn): readonly Move[] {
  const moves = movesIn(state, topLevelRole(role));
  if (moves.length === 0) return moves;
  for (const hold of state.preemption.restartHolds.values())
    if (hold.role === role && isOwn({ ...hold, name: demandNameOf(state, hold) })) return moves;
  return moves.filter((each) => each.role === role && isOwn(each));
}

/** Includes the executor of a task group. A reservation counts against the quota whether or not a task uses it. */
export function quotaUsedBy(state: ClusterState, tasks: readonly Task[]): Resources {
  const [first] = tasks;
  const executor =
    first?.group !== undefined && first.executorId !== null
      ? findExecutor(frameworkOf(state, first.frameworkId), first.agentId, first.executorId)
      : undefined;
  return sum([...tasks.map(({ resources }) => resources), executor?.resources ?? NO_RESOURCES]).filter(
    ({ meta, value }) => meta === "" && value.kind === "scalar",
  );
}

/** @param top a top-level role */
export function movesIn(state: ClusterState, top: string): readonly Move[] {
  const moves: Move[] = [];
  for (const { frameworkId, restarts } of state.preemption.statements.values())
    for (const { group, role, name, outgoing = [] } of restarts === undefined ? [] : statedMoves(restarts)) {
      if (topLevelRole(role) !== top) continue;
      // What a victim frees is another task's already.
      const tasks = outgoing
        .flatMap((id) => findTask(state, frameworkId, id) ?? [])
        .filter((task) => task.role === role && task.holdsResources && task.preempted === undefined);
      if (tasks.length > 0) moves.push({ frameworkId, role, group, name, tasks });
    }
  return moves;
}

function statedMoves(restarts: readonly Restart[]): readonly Restart[] {
  const moves = STATED.get(restarts) ?? restarts.filter(({ outgoing }) => outgoing !== undefined);
  STATED.set(restarts, moves);
  return moves;
}
