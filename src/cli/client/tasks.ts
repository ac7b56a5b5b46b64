// Lists the cluster's tasks from the leader's `/state`, and finds a task by ID or name.

import { namespaceNameOf } from "../../contract/auth/namespaces.ts";
import { absolutePath, hostNameOf } from "../../frameworks/shared/definitions/paths.ts";
import { formatAddress } from "../../kernel/address.ts";
import { type AgentNames, agentNames } from "../../kernel/agents/name.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { type KillCause, labeledKill } from "../../kernel/declarations/kill-cause.ts";
import { exitFields, type TaskExit, taskEndOf } from "../../kernel/declarations/launch-failure.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { type ClusterTarget, queryLeader } from "./masters.ts";

export interface ClusterTask extends TaskExit {
  readonly id: string;
  readonly name: string;
  readonly framework: { readonly id: string; readonly name: string };
  readonly agent: AgentNames & {
    readonly id: string;
    /** `host:port`; null if the agent is no longer registered. */
    readonly address: string | null;
  };
  /** For example `TASK_RUNNING`. */
  readonly state: string;
  /** Set if the task was killed. */
  readonly killCause?: KillCause;
  /** The time of the latest status update, which may repeat the state; null if unknown. */
  readonly since: string | null;
  /** Such as `31000-31001` and `31080->80/tcp`. */
  readonly ports: readonly string[];
  /** Absent if the task has none. */
  readonly gpus?: number;
  readonly isRevocable?: true;
  /** The sandbox path for the agent's `/files` endpoints. */
  readonly sandbox: string;
  /** The container's ID, preceded by its ancestors, outermost first. Empty until the container exists. */
  readonly containers: readonly string[];
  /** Whether the task has a TTY to attach to. */
  readonly hasTerminal: boolean;
  /** Whether the task is in a terminal state. The name is part of `tepui ps --json`. */
  readonly isOver: boolean;
  /** Set if the tasks of one namespace are listed. */
  readonly namespace?: string;
}

/** The fields of the `/state` response that are needed here. */
interface LegacyState {
  readonly slaves: readonly {
    readonly id: string;
    readonly hostname: string;
    readonly pid: string;
    readonly attributes?: Readonly<Record<string, string | number>>;
  }[];
  readonly frameworks: readonly LegacyFramework[];
  readonly completed_frameworks: readonly LegacyFramework[];
}

interface LegacyFramework {
  readonly id: string;
  readonly name: string;
  readonly active?: boolean;
  readonly tasks: readonly LegacyTask[];
  readonly unreachable_tasks: readonly LegacyTask[];
  readonly completed_tasks: readonly LegacyTask[];
}

export interface LegacyTask {
  readonly id: string;
  readonly name: string;
  readonly role?: string;
  readonly executor_id: string;
  readonly slave_id: string;
  readonly state: string;
  readonly resources: Readonly<Record<string, number | string>>;
  readonly statuses?: readonly {
    readonly state: string;
    readonly timestamp: number;
    readonly labels?: readonly { readonly key: string; readonly value?: string }[];
    readonly container_status?: {
      readonly container_id?: ContainerId;
      readonly network_infos?: readonly NetworkInfo[];
    };
  }[];
  readonly container?: {
    readonly tty_info?: object;
    readonly docker?: { readonly port_mappings?: readonly PortMapping[] };
    readonly network_infos?: readonly NetworkInfo[];
  };
}

interface NetworkInfo {
  readonly port_mappings?: readonly PortMapping[];
}

interface ContainerId {
  readonly value: string;
  readonly parent?: ContainerId;
}

interface PortMapping {
  readonly host_port: number;
  readonly container_port: number;
  readonly protocol?: string;
}

/** Running tasks first, then newest first. @throws as `queryLeader` */
export async function fetchTasks(target: ClusterTarget): Promise<readonly ClusterTask[]> {
  return (await fetchTaskListing(target)).tasks;
}

/** Like `fetchTasks`, and tells whether the jobs framework is connected, and so can be asked for older tasks. */
export async function fetchTaskListing(
  target: ClusterTarget,
): Promise<{ readonly tasks: readonly ClusterTask[]; readonly hasJobs: boolean }> {
  const state = (await queryLeader("/state", target)) as LegacyState;
  const hasJobs = state.frameworks.some(({ name, active }) => name === "jobs" && active === true);
  return { tasks: tasksFromState(state, target.namespace), hasJobs };
}

/** A task as its framework has recorded it. */
export interface RecordedTask extends Pick<ClusterTask, "id" | "name" | "framework" | "state"> {
  readonly agentId: string;
}

/** Locates the sandboxes of tasks, also of those that the masters no longer retain. @throws as `queryLeader` */
export async function locateTasks(
  target: ClusterTarget,
  tasks: readonly RecordedTask[],
): Promise<readonly ClusterTask[]> {
  const { slaves } = (await queryLeader("/slaves", target)) as Pick<LegacyState, "slaves">;
  const agents = new Map(slaves.map((agent) => [agent.id, agent]));
  return tasks.map(({ framework, agentId, ...task }) =>
    toClusterTask(
      { ...task, executor_id: "", slave_id: agentId, resources: {} },
      framework,
      agents.get(agentId),
    ),
  );
}

export function tasksFromState(
  { slaves, frameworks, completed_frameworks }: LegacyState,
  namespace?: string,
): readonly ClusterTask[] {
  const agents = new Map(slaves.map((agent) => [agent.id, agent]));
  const tasks = [...frameworks, ...completed_frameworks].flatMap((framework) =>
    [...framework.tasks, ...framework.unreachable_tasks, ...framework.completed_tasks]
      .filter((task) => namespace === undefined || isInNamespace(task, framework, namespace))
      .map((task) => ({
        ...toClusterTask(task, framework, agents.get(task.slave_id)),
        ...(namespace === undefined ? {} : { namespace }),
      })),
  );
  return tasks.sort(
    (a, b) => Number(a.isOver) - Number(b.isOver) || (b.since ?? "").localeCompare(a.since ?? ""),
  );
}

/** The tasks of a service or job that is older than its namespace may have another role. */
function isInNamespace({ id, role = "" }: LegacyTask, { name }: LegacyFramework, namespace: string): boolean {
  const prefix = name === "marathon" ? `${namespace}_` : name === "jobs" ? `${namespace}.` : undefined;
  return namespaceNameOf(role) === namespace || (prefix !== undefined && id.startsWith(prefix));
}

function toClusterTask(
  task: LegacyTask,
  framework: ClusterTask["framework"],
  agent: LegacyState["slaves"][number] | undefined,
): ClusterTask {
  const containers = containersOf(task);
  const run = containers.length === 0 ? ["latest"] : containers;
  const executor = task.executor_id === "" ? task.id : task.executor_id;
  const last = task.statuses?.findLast(({ state }) => state === task.state);
  const killCause = last && labeledKill({ labels: last })?.cause;
  return {
    id: task.id,
    name: task.name,
    framework: { id: framework.id, name: framework.name },
    agent: {
      id: task.slave_id,
      ...agentNames(agent),
      // `slave(1)@10.0.0.7:5051`
      address: agent === undefined ? null : agent.pid.replace(/^.*@/, ""),
    },
    state: task.state,
    ...(killCause && { killCause }),
    ...(last && exitFields(taskEndOf({ labels: last }))),
    since: last === undefined ? null : `${new Date(last.timestamp * 1_000).toISOString().slice(0, 19)}Z`,
    ports: portsOf(task),
    ...(task.resources.gpus ? { gpus: Number(task.resources.gpus) } : {}),
    ...(Object.keys(task.resources).some((name) => name.endsWith("_revocable")) && { isRevocable: true }),
    sandbox: `/frameworks/${framework.id}/executors/${executor}/runs/${run.join("/containers/")}`,
    containers,
    hasTerminal: task.container?.tty_info !== undefined,
    isOver: isTerminal(task.state),
  };
}

function containersOf({ statuses = [] }: LegacyTask): readonly string[] {
  const path: string[] = [];
  let id = statuses.findLast(({ container_status }) => container_status?.container_id)?.container_status
    ?.container_id;
  for (; id !== undefined; id = id.parent) path.unshift(id.value);
  return path;
}

/** The port mappings that the agent reports take precedence over the requested ones. */
function portsOf({ resources, container, statuses = [] }: LegacyTask): readonly string[] {
  const inNetworks = (networks: readonly NetworkInfo[] = []) =>
    networks.flatMap(({ port_mappings = [] }) => port_mappings);
  const reported = inNetworks(statuses.at(-1)?.container_status?.network_infos);
  const requested = [...(container?.docker?.port_mappings ?? []), ...inNetworks(container?.network_infos)];
  const mappings = reported.length > 0 ? reported : requested;
  if (mappings.length > 0) {
    return mappings.map(
      (mapping) =>
        `${mapping.host_port}->${mapping.container_port}/${(mapping.protocol ?? "tcp").toLowerCase()}`,
    );
  }
  const ranges = String(resources.ports ?? "").replace(/[[\]]/g, "");
  return ranges === ""
    ? []
    : ranges.split(", ").map((range) => {
        const [begin, end] = range.split("-");
        return begin === end ? String(begin) : range;
      });
}

/** The path of the service that a task belongs to. A task's id starts with it, with underscores for slashes. */
export function servicePathOf(id: string, framework: string): string | undefined {
  const prefix = framework === "marathon" ? /^(.+)\.instance-/.exec(id)?.[1] : undefined;
  return prefix === undefined ? undefined : `/${prefix.replaceAll("_", "/")}`;
}

/** The path of the task's service or job, and `/shop/pod (sidecar)` for a container of a service's pod. */
export function displayName({ id, name }: Pick<ClusterTask, "id" | "name">, framework: string): string {
  const path = servicePathOf(id, framework);
  if (path === undefined) return framework === "jobs" ? jobName(name) : name;
  return name === hostNameOf(path) ? path : `${path} (${name})`;
}

/** Every search term must occur in at least one of the task's fields. */
export function matchesAll(terms: readonly string[], task: ClusterTask): boolean {
  const text = [
    task.id,
    task.name,
    displayName(task, task.framework.name),
    task.framework.id,
    task.framework.name,
    task.agent.id,
    task.agent.hostname,
    task.agent.agentName,
    task.state,
    ...task.ports,
  ].join("\n");
  return terms.every((term) => text.toLowerCase().includes(term.toLowerCase()));
}

/** The most candidates to list in the error for an ambiguous name. */
const CANDIDATES_MAX = 5;

/** Finds tasks by ID, then by name, then by a substring of either. Running tasks take precedence over terminated ones. */
export function matchTasks(
  query: string,
  tasks: readonly ClusterTask[],
  { isExact = false } = {},
): readonly ClusterTask[] {
  if (query === "") return [];
  const segments = query.split("/").filter(Boolean);
  const matchers: readonly ((task: ClusterTask) => boolean)[] = [
    ({ id }) => id === query,
    ({ name }) => name === query,
    (task) => isOfService(task, query),
    // The tasks of the service /shop/db are named db.shop.
    ({ name }) => name === segments.toReversed().join("."),
    ({ name, namespace }) =>
      namespace !== undefined &&
      [[namespace, ...segments].reverse(), [namespace, ...segments], segments].some(
        (each) => name === each.join("."),
      ),
    // The tasks of the job /shop/report are named shop.report.
    ({ name, framework }) => framework.name === "jobs" && name === segments.join("."),
    ({ id, name }) => !isExact && (id.includes(query) || name.includes(query)),
  ];
  const matches = matchers.map((matcher) => tasks.filter(matcher)).find((found) => found.length > 0) ?? [];
  const live = matches.filter(({ isOver }) => !isOver);
  return live.length > 0 ? live : matches;
}

/** @throws Error unless `matchTasks` finds exactly one task */
export function findTask(query: string, tasks: readonly ClusterTask[]): ClusterTask {
  const candidates = matchTasks(query, tasks);
  const [only, another] = candidates;
  if (only === undefined) throw new Error(`task "${query}" not found; see tepui ps -a`);
  if (another === undefined) return only;
  const names = candidates
    .slice(0, CANDIDATES_MAX)
    .map((task) => `${task.id} (${task.framework.name}${isUnreachable(task) ? ", unreachable" : ""})`);
  const more = candidates.length - names.length;
  const all = `${names.join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
  throw new Error(`"${query}" matches ${candidates.length} tasks; use an ID or a unique part of one: ${all}`);
}

/**
 * Finds the task for a command that needs its agent. An unreachable task stays listed beside its replacement, so it counts
 * only if nothing else matches. @throws as `findTask`
 */
export function findReachableTask(query: string, tasks: readonly ClusterTask[]): ClusterTask {
  const reachable = matchTasks(query, tasks).filter((task) => !isUnreachable(task));
  return findTask(query, reachable.length > 0 ? reachable : tasks);
}

function isUnreachable({ state }: ClusterTask): boolean {
  return state === "TASK_UNREACHABLE";
}

/** Accepts `/shop/db`, `shop_db` and `db.shop`, and `db` in the namespace. */
function isOfService({ id, framework, namespace }: ClusterTask, query: string): boolean {
  const path = servicePathOf(id, framework.name);
  const given = query.replaceAll("_", "/");
  const paths = [absolutePath(given), absolutePath(given, `/${namespace ?? ""}`)];
  return path !== undefined && (paths.includes(path) || query === hostNameOf(path));
}

/** Returns `hostname:port`, or the agent ID if the hostname is unknown. */
export function formatAgentAddress({ agent }: ClusterTask): string {
  const port = Number(/:(\d+)$/.exec(agent.address ?? "")?.[1] ?? 0);
  return agent.hostname === "" ? agent.id : formatAddress({ host: agent.hostname, port });
}
