// Places and releases restart holds in the same decision that ends or launches their tasks, whatever its command is. A new agent
// of a pool gets a hold for each task that runs on every agent.

import { sum } from "../../../allocator/index.ts";
import { restartGroupOf } from "../../../kernel/declarations/restart-group.ts";
import type { AgentId, ExecutorId, FrameworkId, Millis, TaskId } from "../../../kernel/ids.ts";
import { isDynamicallyReserved } from "../../../placement/resources/metadata.ts";
import { tasksOfUsers } from "../../admission/tasks.ts";
import type { Command, Context } from "../../commands.ts";
import type { Decision } from "../../decide/decision.ts";
import type { Event, TaskGroupLaunched, TaskLaunched } from "../../events.ts";
import { after, findExecutor, findTask, frameworkOf } from "../../lookups.ts";
import type { AgentSpec, ClusterState, Task } from "../../model.ts";
import { namedVolumeId } from "../../named-volumes/model.ts";
import { addressesOf, topLevelRole } from "../../namespaces/held.ts";
import { poolOf } from "../../pools/queries.ts";
import { statedDaemonsOf } from "../../pools/sizing/template.ts";
import { isTerminal } from "../../statuses.ts";
import { holdNewMachine } from "../holds/new-machines.ts";
import { holdIndexOf } from "../restarts/hold-index.ts";
import {
  CRASH_LOOP_RESET_MS,
  CRASH_LOOP_RUN_MS_MAX,
  NEW_AGENT_CLAIM_MS,
  RESTART_HOLD_MS,
  RESTART_HOLDS_MAX,
  RESTART_HOLDS_PER_TOP_ROLE_MAX,
} from "../restarts/limits.ts";
import { agentsOf, launchedGroupOf, restartKey, runningTasksOf } from "../restarts/lookups.ts";
import {
  type CrashLoop,
  groupKey,
  type RestartEvent,
  type RestartHold,
  type RestartRelease,
  restartEvents,
} from "../restarts/model.ts";
import { growHold } from "./restart-growth.ts";

export function withRestartHolds(
  state: ClusterState,
  command: Command,
  context: Context,
  decision: Decision,
): Decision {
  if (decision.kind === "rejected" || !decision.events.some((event) => isRelevant(state, event)))
    return decision;
  const changes = new Changes(state, context);
  for (const event of decision.events) if (isRelevant(state, event)) changes.follow(event, command);
  const id = state.eventCount + decision.events.length;
  const forGangs = decision.events.flatMap((event) =>
    event.kind === "AgentRegistered" ? holdNewMachine(state, event, context.now, id) : [],
  );
  const added = [...forGangs, ...changes.events()];
  return added.length === 0 ? decision : { ...decision, events: [...decision.events, ...added] };
}

/** Runs for every event. */
function isRelevant(state: ClusterState, event: Event): boolean {
  switch (event.kind) {
    case "TaskLaunched":
    case "TaskGroupLaunched":
      return (
        state.preemption.restartHolds.size + state.preemption.crashLoops.size > 0 &&
        statesRestarts(state, event)
      );
    case "TaskStatusUpdated":
      return isTerminal(event.latestState) && statesRestarts(state, event);
    case "TaskUnreachable":
    case "TaskKillRequested":
    case "ExecutorExited":
      return statesRestarts(state, event);
    case "AgentRegistered":
      return poolOf(state, event.spec) !== undefined;
    case "AgentReregistered":
    case "AgentCorrected":
      return event.lostExecutors.length > 0;
    default:
      return startsTransit(event);
  }
}

function statesRestarts({ preemption }: ClusterState, of: { readonly frameworkId: FrameworkId }): boolean {
  return preemption.statements.get(of.frameworkId)?.restarts !== undefined;
}

class Changes {
  readonly #state: ClusterState;
  readonly #context: Context;
  readonly #placed = new Map<string, RestartHold>();
  readonly #releases: RestartRelease[] = [];
  readonly #loops = new Map<string, RestartEvent>();
  readonly #relaunched: { readonly frameworkId: FrameworkId; readonly taskId: TaskId }[] = [];
  readonly #ended = new Set<Task>();
  /** The holds by top-level role. */
  readonly #counts = new Map<string, number>();
  readonly #used = new Set<RestartHold>();
  /** The groups that have no usable hold left. */
  readonly #exhausted = new Set<string>();

  constructor(state: ClusterState, context: Context) {
    this.#state = state;
    this.#context = context;
  }

  events(): readonly RestartEvent[] {
    const relaunches = [...Map.groupBy(this.#relaunched, ({ frameworkId }) => frameworkId)].map(
      ([frameworkId, own]) =>
        ({ kind: "TasksRelaunched", frameworkId, taskIds: own.map(({ taskId }) => taskId) }) as const,
    );
    return [
      ...this.#loops.values(),
      ...relaunches,
      ...restartEvents([...this.#placed.values()], this.#releases),
    ];
  }

  follow(event: Event, command: Command): void {
    const task =
      "taskId" in event && "frameworkId" in event
        ? findTask(this.#state, event.frameworkId, event.taskId)
        : undefined;
    if (event.kind === "TaskLaunched" || event.kind === "TaskGroupLaunched") this.#onLaunch(event);
    else if ("name" in event && "owner" in event && startsTransit(event))
      this.#onTransit(namedVolumeId(event));
    else if (event.kind === "AgentRegistered") this.#onNewAgent(event.agentId, event.spec);
    else if (event.kind === "ExecutorExited") this.#onExecutorEnd(event.agentId, event);
    else if ("lostExecutors" in event)
      for (const each of event.lostExecutors) this.#onExecutorEnd(event.agentId, each);
    else if (task === undefined) return;
    else if (event.kind === "TaskKillRequested") this.#onKill(task, command.kind === "kill" ? command : {});
    else this.#onEnd(task, event.kind === "TaskStatusUpdated" ? event.latestState : "TASK_UNREACHABLE");
  }

  /** Waiting work would otherwise fill the agent before the framework learns of it. */
  #onNewAgent(agentId: AgentId, spec: AgentSpec): void {
    const { now } = this.#context;
    for (const { frameworkId, demand, resources } of statedDaemonsOf(this.#state, spec)) {
      const { role, name: group, priority } = demand;
      if (this.#hasRoomIn(role))
        this.#place({
          key: `${frameworkId} agent/${agentId}/${group}`,
          frameworkId,
          role,
          group,
          taskIds: [],
          executorId: null,
          agentId,
          volumeId: null,
          resources,
          addresses: 0,
          priority,
          since: now,
          until: after(now, RESTART_HOLD_MS),
          claim: after(now, NEW_AGENT_CLAIM_MS),
        });
    }
  }

  /** A launch uses a hold whose task has ended, preferably on its own agent. */
  #onLaunch(event: TaskLaunched | TaskGroupLaunched): void {
    const [state, group, { frameworkId, agentId }] = [this.#state, launchedGroupOf(event), event];
    if (group === undefined) return;
    if (this.#recentCrash(group) !== undefined)
      for (const { taskId } of event.kind === "TaskLaunched" ? [event] : event.tasks)
        this.#relaunched.push({ frameworkId, taskId });
    if (this.#exhausted.has(group)) return;
    const isUsable = (hold: RestartHold) => !this.#used.has(hold) && runningTasksOf(state, hold).length === 0;
    const isHere = (hold: RestartHold) => (hold.target?.agentId ?? agentsOf(state, hold).home) === agentId;
    const holds = [...(holdIndexOf(state.preemption.restartHolds).byGroup.get(group)?.values() ?? [])];
    const used = holds.find((hold) => isHere(hold) && isUsable(hold)) ?? holds.find(isUsable);
    if (used === undefined) this.#exhausted.add(group);
    else {
      this.#used.add(used);
      this.#releases.push({ key: used.key, outcome: "launched" });
    }
  }

  #onKill(task: Task, { restart: needed, restartOn }: Partial<Extract<Command, { kind: "kill" }>>): void {
    if (task.holdsResources && task.kill === null) this.#endCrashLoop(task);
    const hold = needed === undefined ? this.#known(task) : this.#holdFor(task);
    if (hold === undefined) return;
    if (needed === undefined) {
      this.#releases.push({
        key: hold.key,
        outcome: task.preempted === undefined ? "withdrawn" : "preempted",
      });
      return;
    }
    const grown = growHold(this.#state, hold, needed, restartOn ?? hold.agentId, this.#context.now);
    if (grown !== this.#known(task)) this.#place(grown);
  }

  #onEnd(task: Task, taskState: Task["state"]): void {
    if (!task.holdsResources || task.kill !== null) return;
    this.#ended.add(task);
    // The other tasks of a task group continue after one has finished.
    const isRunning = (each: Task) => each.holdsResources && !this.#ended.has(each);
    if (taskState === "TASK_FINISHED" && membersOf(this.#state, task).some(isRunning)) return;
    this.#endCrashLoop(task);
    const hold = this.#holdFor(task);
    if (hold === undefined) return;
    const { now } = this.#context;
    const isCrash = taskState !== "TASK_UNREACHABLE" && agentsOf(this.#state, hold).other === undefined;
    const until = after(isCrash ? this.#crashLoopStart(groupKey(hold), task) : now, RESTART_HOLD_MS);
    if (until > now || this.#known(task) !== undefined)
      this.#place({ ...hold, since: now, until, claim: "awaited" });
  }

  /** Records the task's end in its group's crash loop. A task that has run for long enough starts a new one. */
  #crashLoopStart(key: string, { terms }: Task): Millis {
    const { now } = this.#context;
    const isYoung = terms?.relaunchedAt !== undefined && now - terms.relaunchedAt <= CRASH_LOOP_RUN_MS_MAX;
    const since = (isYoung ? this.#recentCrash(key)?.since : undefined) ?? now;
    this.#loops.set(key, { kind: "CrashRecorded", loop: { key, since, failedAt: now } });
    return since;
  }

  /** A relaunched task that has run for long enough ends its group's crash loop, however the task ends. */
  #endCrashLoop({ frameworkId, role, wire, terms }: Task): void {
    const { now } = this.#context;
    if (now - (terms?.relaunchedAt ?? now) <= CRASH_LOOP_RUN_MS_MAX) return;
    const group = restartGroupOf(wire);
    const loop = group === undefined ? undefined : this.#recentCrash(groupKey({ frameworkId, role, group }));
    if (loop !== undefined) this.#loops.set(loop.key, { kind: "CrashRecorded", loop, isOver: true });
  }

  #recentCrash(key: string): CrashLoop | undefined {
    const last = this.#state.preemption.crashLoops.get(key);
    return last !== undefined && this.#context.now - last.failedAt < CRASH_LOOP_RESET_MS ? last : undefined;
  }

  /** An executor's resources may be freed before its tasks are reported. */
  #onExecutorEnd(
    agentId: AgentId,
    of: { readonly frameworkId: FrameworkId; readonly executorId: ExecutorId },
  ): void {
    const [task] = tasksOfExecutor(this.#state, { ...of, agentId });
    const hold = task?.kill === null && this.#known(task) === undefined ? this.#holdFor(task) : undefined;
    if (hold !== undefined) this.#place(hold);
  }

  /** The admission check has just found room on the target, and the copy may take hours. */
  #onTransit(volumeId: string): void {
    for (const task of tasksOfUsers(this.#state, this.#state.namedVolumes.get(volumeId)?.users ?? [])) {
      const hold = task.kill === null ? this.#holdFor(task) : this.#known(task);
      if (hold !== undefined) this.#place({ ...hold, volumeId });
    }
  }

  #known(task: Task): RestartHold | undefined {
    return this.#placed.get(restartKey(task)) ?? this.#state.preemption.restartHolds.get(restartKey(task));
  }

  /** Returns the task's hold, or a new one if it may have one. */
  #holdFor(task: Task): RestartHold | undefined {
    const state = this.#state;
    const known = this.#known(task);
    if (known !== undefined || !task.holdsResources || !statesRestarts(state, task)) return known;
    // Backfill has only borrowed its resources from a hold of the queue.
    const isOwner =
      task.preempted === undefined && task.deadline === undefined && task.terms?.backfillOf === undefined;
    const group = isOwner && this.#hasRoomIn(task.role) ? restartGroupOf(task.wire) : undefined;
    return group === undefined ? undefined : newHold(state, task, group, this.#context.now);
  }

  #hasRoomIn(role: string): boolean {
    return (
      this.#state.preemption.restartHolds.size + this.#placed.size < RESTART_HOLDS_MAX &&
      this.#countIn(topLevelRole(role)) < RESTART_HOLDS_PER_TOP_ROLE_MAX
    );
  }

  #place(hold: RestartHold): void {
    const top = topLevelRole(hold.role);
    const isNew = !this.#placed.has(hold.key) && !this.#state.preemption.restartHolds.has(hold.key);
    if (isNew) this.#counts.set(top, this.#countIn(top) + 1);
    this.#placed.set(hold.key, hold);
  }

  #countIn(top: string): number {
    const { byTopRole } = holdIndexOf(this.#state.preemption.restartHolds);
    return this.#counts.get(top) ?? byTopRole.get(top)?.size ?? 0;
  }
}

/** An executor belongs to the hold of its oldest task. Dynamic reservations need no hold. */
function newHold(state: ClusterState, task: Task, group: string, now: Millis): RestartHold {
  const { frameworkId, role, agentId, executorId, priority = 0 } = task;
  const members = membersOf(state, task);
  const [oldest = task] = tasksOfExecutor(state, task);
  const executor =
    executorId !== null && members.includes(oldest)
      ? findExecutor(frameworkOf(state, frameworkId), agentId, executorId)
      : undefined;
  const resources = sum([...members.map((each) => each.resources), executor?.resources ?? []]);
  return {
    key: restartKey(task),
    frameworkId,
    role,
    group,
    taskIds: members.map(({ id }) => id),
    executorId: executor?.id ?? null,
    agentId,
    volumeId: null,
    resources: resources.filter((each) => !isDynamicallyReserved(each)),
    addresses: members.length * addressesOf(task.network),
    priority,
    since: now,
    until: after(now, RESTART_HOLD_MS),
    claim: "awaited",
  };
}

function membersOf(state: ClusterState, task: Task): readonly Task[] {
  if (task.group === undefined) return [task];
  return [...tasksOfExecutor(state, task)].filter(({ group }) => group?.number === task.group?.number);
}

/** Yields the running tasks, oldest first. */
function* tasksOfExecutor(
  state: ClusterState,
  { frameworkId, agentId, executorId }: Pick<Task, "frameworkId" | "agentId" | "executorId">,
): Generator<Task> {
  if (executorId === null) return;
  for (const id of state.agents.get(agentId)?.tasks.get(frameworkId)?.keys() ?? []) {
    const task = findTask(state, frameworkId, id);
    if (task?.executorId === executorId && task.holdsResources) yield task;
  }
}

function startsTransit(event: Event): boolean {
  return event.kind === "RbdAssigned"
    ? event.isMove === true
    : event.kind === "VolumeMoveStarted" || event.kind === "VolumeRestoreStarted";
}
