// Explains why a framework gets no offers or a task is still pending. Combines the allocator's explanation of the next
// cycle with cluster state: which frameworks hold each agent and since when, and what a task is waiting for. The report
// is plain data; the CLI and the web UI render it.

import {
  type AgentVerdict,
  type Explanation,
  explain,
  formatResources,
  NO_RESOURCES,
  type Resources,
  sum,
} from "../../allocator/index.ts";
import type { AgentRef } from "../../kernel/agents/name.ts";
import { type AgentNames, agentNames } from "../../kernel/agents/name.ts";
import { isBuiltIn } from "../../kernel/built-in/frameworks.ts";
import { type KillReason, killText } from "../../kernel/declarations/kill-cause.ts";
import { exitFields, taskEndOf } from "../../kernel/declarations/launch-failure.ts";
import type { Workload } from "../../kernel/declarations/workload.ts";
import type { AgentId, FrameworkId, Millis, OfferId, RoleName, TaskId } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { WaitReason } from "../../placement/reason.ts";
import { type DecodeMessage, killReasonOf } from "../../state/declarations/kills.ts";
import { declaredReadiness } from "../../state/declarations/readiness.ts";
import { workloadOf } from "../../state/declarations/workloads.ts";
import { liveTasksOn } from "../../state/drains/queries.ts";
import { executorsOn } from "../../state/evolve/executors.ts";
import { launchProblemOf } from "../../state/health/launches.ts";
import { after, agentRefOf, findExecutor, offersOf, retainedTasks } from "../../state/lookups.ts";
import { findMaintenance, machineText, nanosToDateMs } from "../../state/machines.ts";
import type {
  Agent,
  ClusterState,
  Deactivation,
  Framework,
  Offer,
  OperatorAction,
  Task,
} from "../../state/model.ts";
import { unavailableReasons } from "../../state/named-volumes/model.ts";
import { mountObstacle } from "../../state/named-volumes/rbd/model.ts";
import { allocateOptions } from "../../state/requirements.ts";
import { isRestoring } from "../../state/restore/model.ts";
import { isTerminal } from "../../state/statuses.ts";
import { groupOf } from "../../state/task-groups.ts";
import { canViewRole, withoutHiddenNames } from "../../state/visibility/hidden-roles.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { explanationInWallTime, toWallTime } from "../../state/wall-time.ts";
import { statusText } from "../causes/failure.ts";
import { recordedText } from "../causes/texts.ts";
import { reportDemand } from "../queue/demand-report.ts";
import { Explainer } from "../queue/explainer.ts";
import {
  DEMANDS_EXPLAINED_MAX,
  PREEMPTIONS_LISTED_MAX,
  reportHolds,
  reportVictim,
  reportVictimsAmong,
  visibleDemands,
} from "../queue/report.ts";
import type { DemandReport, HoldReport, VictimReport } from "../queue/report-model.ts";

export interface WhyReport {
  /** The wall-clock time of the explained state. */
  readonly at: Millis;
  readonly framework: {
    readonly id: FrameworkId;
    readonly name: string;
    /** It has the name of a built-in framework, but another principal. */
    readonly isNamesake?: true;
    readonly connection: ConnectionView;
    readonly offers: readonly OfferView[];
  };
  /** Null unless the subject is a task. */
  readonly task: TaskView | null;
  readonly wanted: Resources;
  /** Why the first stated demand waits, or else a task of the requested resources. */
  readonly reason?: WaitReason;
  /** The first DEMANDS_EXPLAINED_MAX kinds of waiting tasks that the framework has stated. Omitted if there are none. */
  readonly demands?: readonly DemandReport[];
  /** The framework's most recently preempted tasks. Omitted if there are none, or if the subject is a task. */
  readonly victims?: readonly VictimReport[];
  /** Null for a completed framework. */
  readonly roles: Explanation["roles"] | null;
  readonly agents: readonly AgentView[];
  /** Machines that are down for maintenance, at most MACHINES_LISTED_MAX. */
  readonly machinesDown: readonly string[];
  /** Nothing is offered, because a restored cluster is waiting for its agents. */
  readonly isRestoring?: true;
  /**
   * Recent operator actions on the framework, its roles, the task's agent and excluded agents. Omitted if there are
   * none.
   */
  readonly orders?: readonly OperatorAction[];
}

const MACHINES_LISTED_MAX = 10;

/** Omits the stream id, which acts as the framework's credential. */
export type ConnectionView =
  { readonly kind: "connected" } | Exclude<Framework["connection"], { readonly kind: "connected" }>;

export interface OfferView extends AgentRef {
  readonly id: OfferId;
  readonly role: RoleName;
  readonly resources: Resources;
  readonly madeAt: Millis;
  /** The offer overlaps others, whose frameworks may use the resources first. */
  readonly optimistic?: true;
}

export interface TaskView {
  readonly id: TaskId;
  readonly state: Task["state"];
  readonly agentId: AgentId;
  readonly hostname: string | null;
  readonly agentName?: string;
  readonly agentConnection: Agent["connection"]["kind"] | "gone";
  readonly launchedAt: Millis;
  readonly killAsked: boolean;
  /** The state of an unacknowledged update, which blocks later ones. */
  readonly unacknowledged: Task["state"] | null;
  readonly resources: Resources;
  readonly group?: GroupView;
  readonly preempted?: VictimReport;
  readonly workload?: Workload;
  /** Set while the task runs and its framework declares that it must get no traffic. */
  readonly readiness?: "pending" | "unready";
  /** The message of its terminal status. */
  readonly message?: string;
  /** Why it was killed, or is being killed. `text` follows the word "because". */
  readonly kill?: KillReason & { readonly text: string };
  /** Set if the agent saw the command exit. */
  readonly exitCode?: number;
  readonly peakMemoryBytes?: number;
  /** While its agent is absent or cannot mount them: the state of each of its named volumes, with the remedies. */
  readonly volumeProblems?: readonly string[];
}

export interface GroupView {
  readonly size: number;
  /** The retained tasks of the group, including this one. At most GROUP_TASKS_LISTED_MAX. */
  readonly taskIds: readonly TaskId[];
  /** The sum over all tasks, plus the executor while it is running. */
  readonly resources: Resources;
}

const GROUP_TASKS_LISTED_MAX = 10;

export interface AgentView extends AgentVerdict, AgentNames {
  /** Set if an operator has deactivated or drained the agent. */
  readonly keptOut: AgentExclusion | null;
  /** Such as "cannot launch tasks: its disk is full". Omitted if the agent can. */
  readonly launchProblem?: string;
  /** The start of the machine's scheduled maintenance, or null. */
  readonly unavailableFrom: Millis | null;
  /** The frameworks that use or are offered resources of the agent. */
  readonly holders: readonly Holder[];
  /** Resources that preemption holds for other frameworks. Omitted if there are none. */
  readonly holds?: readonly HoldReport[];
}

export interface AgentExclusion {
  readonly kind: "deactivated" | "draining" | "drained";
  readonly since: Millis;
}

export interface Holder {
  readonly frameworkId: FrameworkId;
  readonly name: string;
  readonly used: Resources;
  readonly offered: Resources;
  /** The time of the framework's oldest outstanding offer on the agent, or null. */
  readonly offeredSince: Millis | null;
  /** With optimistic offers enabled: when that offer's resources may also be offered to other frameworks. */
  readonly sharedFrom?: Millis;
}

export type WhySubject =
  /** `role` and `demandName` select the stated demand to explain. */
  | { readonly frameworkId: FrameworkId; readonly role?: string; readonly demandName?: string }
  | { readonly frameworkId: FrameworkId; readonly taskId: TaskId };

/** `tepui run --name big` names its framework "run big". */
const RUN_PREFIX = "run ";

/**
 * Resolves a search text to frameworks and tasks. Id matches and framework name matches come first, then tasks and runs
 * with that name or workload, live ones before completed ones. The frameworks that have stated a waiting task of that name take
 * the place of completed tasks. If nothing matches, returns the frameworks in the role of that name.
 * @param hasName returns true if the text is the task's name
 */
export function findSubjects(
  state: ClusterState,
  text: string,
  hasName: (task: Task) => boolean,
): readonly WhySubject[] {
  const exact: WhySubject[] = [];
  const byName: WhySubject[] = [];
  const path = text.startsWith("/") ? text : `/${text}`;
  for (const framework of [...state.frameworks.values(), ...state.completedFrameworks.values()]) {
    const { id, spec } = framework;
    if (id === text || spec.name === text) exact.push({ frameworkId: id });
    const tasks = retainedTasks(framework);
    const task = tasks.find((each) => each.id === text);
    if (task !== undefined) exact.push({ frameworkId: id, taskId: task.id });
    const isInWorkload = (each: Task) => workloadOf(state, framework, each)?.path === path;
    // The workloads of the built-in frameworks have diagnoses of their own.
    const hasWorkloads = !isBuiltIn(spec);
    const matching = tasks.filter(
      (each) => each !== task && (hasName(each) || (hasWorkloads && isInWorkload(each))),
    );
    pushAll(
      byName,
      matching.map((each) => ({ frameworkId: id, taskId: each.id })),
    );
    if (matching.length === 0 && spec.name === `${RUN_PREFIX}${text}`) byName.push({ frameworkId: id });
  }
  const found = [...exact, ...byName];
  // A waiting task may have the name of a completed one, as a StatefulSet's pod does.
  const haveAllEnded = found.every((each) => "taskId" in each && !isLiveTask(state, each));
  const waiting = haveAllEnded && exact.length === 0 ? waitingFor(state, text, path) : [];
  return [waiting, found, inRole(state, text)].find((each) => each.length > 0) ?? [];
}

function isLiveTask(
  state: ClusterState,
  { frameworkId, taskId }: Extract<WhySubject, { taskId: TaskId }>,
): boolean {
  return state.frameworks.get(frameworkId)?.tasks.has(taskId) === true;
}

function waitingFor(state: ClusterState, text: string, path: string): readonly WhySubject[] {
  return [...state.frameworks.values()].flatMap(({ id: frameworkId, spec }) => {
    const names = isBuiltIn(spec) ? [text] : [text, path];
    const demand = visibleDemands(state, frameworkId).find(({ name }) => names.includes(name));
    return demand === undefined ? [] : { frameworkId, demandName: demand.name };
  });
}

function inRole(state: ClusterState, role: string): readonly WhySubject[] {
  const members = [...state.frameworks.values()].filter(({ spec }) =>
    spec.roles.some((each) => each === role),
  );
  return members.map(({ id }) => ({ frameworkId: id, role }));
}

/**
 * @param requested the resources to explain; defaults to those of the subject's task or its whole group, or else to the
 * first stated demand
 * @param decode reads a status, which the state holds encoded
 */
export function why(
  state: ClusterState,
  now: Millis,
  subject: WhySubject,
  requested: Resources | null = null,
  decode: DecodeMessage = () => ({}),
): WhyReport | null {
  const active = state.frameworks.get(subject.frameworkId);
  const framework = active ?? state.completedFrameworks.get(subject.frameworkId);
  if (framework === undefined) return null;
  const task =
    "taskId" in subject ? retainedTasks(framework).find((each) => each.id === subject.taskId) : undefined;
  const group = task?.group === undefined ? undefined : groupView(framework, task, task.group.size);
  const preemption = "taskId" in subject ? {} : preemptionReports(state, now, framework, subject);
  const needs =
    requested ?? group?.resources ?? task?.resources ?? preemption.demands?.[0]?.resources ?? NO_RESOURCES;
  const options = allocateOptions(unfilteredState(state));
  const explanation =
    active === undefined
      ? null
      : explanationInWallTime(state, explain(state.allocator, now, framework.id, needs, options));
  const reason = preemption.demands?.[0]?.reason ?? requestReason(state, now, active, requested);
  const holds = reportHolds(state, ({ frameworkId }) => frameworkId !== framework.id);
  const agents = (explanation?.agents ?? []).map((verdict) =>
    agentView(state, verdict, holds.get(verdict.agentId)),
  );
  const excludedAgentIds = agents.filter((agent) => agent.keptOut !== null).map(({ agentId }) => agentId);
  const operatorActions = findOperatorActions(state, [
    framework.id,
    ...framework.spec.roles,
    ...excludedAgentIds,
    ...(task === undefined ? [] : [task.agentId, workloadOf(state, framework, task)?.path ?? ""]),
  ]);
  return withoutHiddenNames<WhyReport>(state, {
    at: toWallTime(state, now),
    framework: {
      id: framework.id,
      name: framework.spec.name,
      ...(framework.spec.isNamesake && { isNamesake: true }),
      connection: connectionOf(state, framework),
      offers: offersOf(state, framework).map((offer) => offerView(state, offer)),
    },
    task:
      task === undefined
        ? null
        : {
            ...taskView(state, framework, task),
            ...endOf(task, decode),
            ...killView(killReasonOf(task, decode)),
            ...volumeProblemsOf(state, framework, task, now),
            ...(group === undefined ? {} : { group }),
          },
    wanted: needs,
    ...preemption,
    ...(reason && { reason }),
    roles: explanation?.roles ?? null,
    agents,
    machinesDown: machinesDown(state),
    ...(isRestoring(state) ? { isRestoring: true } : {}),
    ...(operatorActions.length === 0 ? {} : { orders: operatorActions }),
  });
}

/** The request names no role, so it takes the first one for which the framework wants offers. */
export function requestReason(
  state: ClusterState,
  now: Millis,
  framework: Framework | undefined,
  requested: Resources | null,
): WaitReason | undefined {
  const { roles = [] } = framework?.spec ?? {};
  const role = roles.find((each) => !framework?.suppressedRoles.includes(each) && canViewRole(state, each));
  if (framework === undefined || role === undefined || !requested?.length) return undefined;
  return new Explainer(state, now).explainTask(framework.id, role, requested).reasons[0];
}

function preemptionReports(
  state: ClusterState,
  now: Millis,
  framework: Framework,
  { role, demandName }: { readonly role?: string; readonly demandName?: string },
): Pick<WhyReport, "demands" | "victims"> {
  const isInRole = (each: { readonly role: RoleName }): boolean => role === undefined || each.role === role;
  const demands = visibleDemands(state, framework.id)
    .filter((demand) => isInRole(demand) && (demandName === undefined || demand.name === demandName))
    .slice(0, DEMANDS_EXPLAINED_MAX)
    .map((demand) => reportDemand(state, now, framework.id, demand));
  const victims = reportVictimsAmong(state, retainedTasks(framework).filter(isInRole)).slice(
    0,
    PREEMPTIONS_LISTED_MAX,
  );
  return { ...(demands.length === 0 ? {} : { demands }), ...(victims.length === 0 ? {} : { victims }) };
}

function findOperatorActions(
  { orders: operatorActions }: ClusterState,
  names: readonly string[],
): readonly OperatorAction[] {
  return operatorActions.filter(({ about }) => about.some((name) => names.includes(name)));
}

function machinesDown({ maintenance }: ClusterState): readonly string[] {
  const down = [...maintenance.machines.values()].filter(({ mode }) => mode === "down");
  return down.slice(0, MACHINES_LISTED_MAX).map(({ id }) => machineText(id));
}

function connectionOf(state: ClusterState, { connection }: Framework): ConnectionView {
  if (connection.kind === "connected") return { kind: "connected" };
  return connection.kind === "completed"
    ? connection
    : { ...connection, deadline: toWallTime(state, connection.deadline) };
}

function volumeProblemsOf(state: ClusterState, framework: Framework, task: Task, now: Millis) {
  const agent = state.agents.get(task.agentId);
  const isConnected = agent?.connection.kind === "connected";
  if (isConnected && (agent.rbdVolumes === undefined || !task.holdsResources)) return {};
  // The read filter removes the users of the volumes that it leaves.
  const volumes = [...unfilteredState(state).namedVolumes.values()].filter(
    ({ id, users }) =>
      state.namedVolumes.has(id) &&
      users.some(({ frameworkId, taskId }) => frameworkId === framework.id && taskId === task.id),
  );
  const volumeProblems = isConnected
    ? volumes.flatMap((each) => mountObstacle(state, each) ?? [])
    : unavailableReasons(state, volumes, toWallTime(state, now));
  return volumeProblems.length === 0 ? {} : { volumeProblems };
}

function taskView(state: ClusterState, framework: Framework, task: Task): TaskView {
  const workload = workloadOf(state, framework, task);
  const readiness = declaredReadiness(state, framework, task);
  const agent = state.agents.get(task.agentId);
  const preempted = reportVictim(state, task);
  return {
    id: task.id,
    state: task.state,
    agentId: task.agentId,
    ...(agent === undefined ? { hostname: null } : agentNames(agent.spec)),
    agentConnection: agent?.connection.kind ?? "gone",
    launchedAt: task.launchedAt,
    killAsked: task.kill !== null,
    unacknowledged: task.unacknowledged?.state ?? null,
    resources: task.resources,
    ...(preempted === null ? {} : { preempted }),
    ...(workload === undefined ? {} : { workload }),
    ...(readiness === undefined ? {} : { readiness }),
  };
}

function endOf(
  { statuses }: Task,
  decode: DecodeMessage,
): Pick<TaskView, "message" | "exitCode" | "peakMemoryBytes"> {
  const last = statuses.at(-1);
  if (last === undefined || !isTerminal(last.state)) return {};
  const fields = decode(last);
  return {
    ...(fields.message && { message: statusText(fields) }),
    ...exitFields(taskEndOf(fields)),
  };
}

export function killView(reason: KillReason | undefined): Pick<TaskView, "kill"> {
  if (reason === undefined) return {};
  const { cause, detail } = reason;
  return { kill: { ...reason, text: killText({ cause, ...(detail && { detail: recordedText(detail) }) }) } };
}

function groupView(framework: Framework, task: Task, size: number): GroupView {
  const tasks = groupOf(framework, task);
  const { agentId, executorId } = task;
  const executor = executorId === null ? undefined : findExecutor(framework, agentId, executorId);
  return {
    size,
    taskIds: tasks.slice(0, GROUP_TASKS_LISTED_MAX).map(({ id }) => id),
    resources: sum([...tasks.map(({ resources }) => resources), executor?.resources ?? NO_RESOURCES]),
  };
}

function offerView(
  state: ClusterState,
  { id, agentId, role, resources, madeAt, optimistic }: Offer,
): OfferView {
  const view = { id, ...agentRefOf(state, agentId), role, resources, madeAt: toWallTime(state, madeAt) };
  return optimistic === true ? { ...view, optimistic } : view;
}

function agentView(state: ClusterState, verdict: AgentVerdict, holds: AgentView["holds"]): AgentView {
  const agent = state.agents.get(verdict.agentId);
  const holders = agent === undefined ? [] : holdersOf(state, agent);
  const exclusion = agent?.deactivation === undefined ? null : toExclusion(agent.deactivation);
  const launchProblem = agent?.connection.kind === "connected" ? launchProblemOf(state, agent.id) : null;
  const planned = agent === undefined ? undefined : findMaintenance(state, agent.spec);
  const unavailableFrom = planned === undefined ? null : nanosToDateMs(planned.unavailability.start);
  return {
    ...verdict,
    ...agentNames(agent?.spec),
    keptOut: exclusion,
    ...(launchProblem === null ? {} : { launchProblem }),
    unavailableFrom,
    holders,
    ...(holds === undefined ? {} : { holds }),
  };
}

function toExclusion({ since, drain }: Deactivation): AgentExclusion {
  return drain === null ? { kind: "deactivated", since } : { kind: drain.state, since: drain.since };
}

function holdersOf(state: ClusterState, agent: Agent): readonly Holder[] {
  const used = new Map<FrameworkId, Resources[]>();
  for (const task of liveTasksOn(state, agent)) used.getOrInsert(task.frameworkId, []).push(task.resources);
  for (const [framework, executor] of executorsOn(state, agent)) {
    if (executor.holdsResources) used.getOrInsert(framework.id, []).push(executor.resources);
  }
  const exclusive = offersOf(state, agent).filter(({ optimistic }) => optimistic !== true);
  const offered = Map.groupBy(exclusive, ({ frameworkId }) => frameworkId);
  const ids = [...new Set([...used.keys(), ...offered.keys()])];
  return ids.map((id) => holder(state, id, used.get(id) ?? [], offered.get(id) ?? []));
}

function holder(
  state: ClusterState,
  frameworkId: FrameworkId,
  used: readonly Resources[],
  offers: readonly Offer[],
): Holder {
  const [oldest] = offers;
  const since = oldest === undefined ? null : toWallTime(state, oldest.madeAt);
  const afterMs = state.policy.optimisticAfterMs;
  return {
    frameworkId,
    name: state.frameworks.get(frameworkId)?.spec.name ?? frameworkId,
    used: sum(used),
    offered: sum(offers.map(({ resources }) => resources)),
    offeredSince: since,
    ...(since === null || afterMs === null ? {} : { sharedFrom: after(since, afterMs) }),
  };
}

/** The report's JSON shape: resources as text (`cpus:1; mem:64`) and bigints as numbers. */
export type Readable<Part> = Part extends string | number | boolean | null
  ? Part
  : Part extends bigint
    ? number
    : Part extends Resources
      ? string
      : Part extends readonly (infer Item)[]
        ? readonly Readable<Item>[]
        : { readonly [Field in keyof Part]: Readable<Part[Field]> };

const RESOURCE_FIELDS: ReadonlySet<string> = new Set([
  "resources",
  "free",
  "wanted",
  "lacksFree",
  "lacksTotal",
  "used",
  "offered",
] satisfies (keyof AgentView | keyof Holder | keyof WhyReport | keyof OfferView)[]);

/** Serializes the report as a `Readable<WhyReport>`. */
export function whyJson(report: WhyReport): string {
  return JSON.stringify(report, (field, value: unknown) => {
    if (typeof value === "bigint") return Number(value);
    // Quota figures use some of the same field names but are not arrays.
    return RESOURCE_FIELDS.has(field) && Array.isArray(value) ? formatResources(value as Resources) : value;
  });
}
