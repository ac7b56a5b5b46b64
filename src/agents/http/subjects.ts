// The authorization subjects of the frameworks, containers and sandboxes on this agent.
import type { AclObject } from "../../access/actions.ts";
import type { MemberLookups } from "../../access/member-filter.ts";
import { namespaceNameOf } from "../../access/namespaces.ts";
import { executorAclObject, frameworkScope } from "../../access/workloads.ts";
import type { ExecutorInfo, FrameworkInfo, Task } from "../../contract/types.ts";
import { asId } from "../../kernel/ids.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { SANDBOX_IN_PATH } from "../sandboxes/layout.ts";
import { type AgentState, executorContainers, tasksWithin } from "../views/agent-state.ts";

/** Returns the authorization subject of an active or completed framework on this agent. */
export function frameworkSubject(agentState: AgentState, id: string): AclObject | undefined {
  const info = findFrameworkInfo(agentState, id);
  if (info === undefined) return undefined;
  const { user, principal } = info;
  return {
    id,
    user,
    ...(principal === undefined ? {} : { principal }),
    ...frameworkScope(info, rolesOf(info)),
  };
}

/** Returns the authorization subject for a sandbox path, of either a framework's container or a standalone one. */
export function sandboxSubject(agentState: AgentState, path: string): AclObject {
  const [, frameworkId = "", executorId, containerId] =
    /\/frameworks\/([^/]+)(?:\/executors\/([^/]+)(?:\/runs\/([^/]+))?)?/.exec(path) ?? [];
  const { id: _id, ...framework } = frameworkSubject(agentState, frameworkId) ?? {};
  if (executorId === undefined) return framework;
  const role = roleOfExecutor(agentState, frameworkId, executorId, containerId);
  const subject = executorAclObject(framework, executorId, role);
  // A path outlives its namespace. The agent forgets the runs of that namespace when another one takes its name.
  const isReused = agentState.policies.get(namespaceNameOf(subject.path ?? ""))?.since !== undefined;
  return {
    ...subject,
    ...(isReused && roleOfExecutor(agentState, frameworkId, executorId) === undefined && { isFormer: true }),
    ...(containerId === undefined
      ? {}
      : { id: containerId, ...boundUserField(agentState, containerId, path) }),
  };
}

function boundUserField({ containers, sandboxes }: AgentState, containerId: string, path: string): AclObject {
  const [sandbox = ""] = SANDBOX_IN_PATH.exec(path) ?? [];
  const { boundUser } = containers.get(asId(containerId)) ?? sandboxes.get(sandbox) ?? {};
  return boundUser === undefined ? {} : { boundUser };
}

/** @param container a top-level container */
export function containerSubject(agentState: AgentState, container: ContainerRecord): AclObject {
  const { containerId, frameworkId, sandbox, spec, boundUser } = container;
  const executorId = /\/executors\/([^/]+)/.exec(sandbox)?.[1] ?? "";
  const role = commonRole(allocationsOf(agentState, container));
  return {
    ...executorAclObject(frameworkSubject(agentState, frameworkId) ?? {}, executorId, role),
    ...(spec.user === undefined ? {} : { user: spec.user }),
    ...(boundUser !== undefined && { boundUser }),
    id: containerId,
  };
}

export function memberLookups(agentState: AgentState): MemberLookups {
  return {
    rolesOfFramework: (id) => rolesOf(findFrameworkInfo(agentState, id)),
    roleOf(frameworkId, id) {
      const tasks = [...agentState.tasks.values()].filter(
        (task) => task.frameworkId === frameworkId && task.taskId === id,
      );
      return roleOfExecutor(agentState, frameworkId, id) ?? commonRole(tasks.map(({ info }) => info));
    },
    container(id) {
      const container = agentState.containers.get(asId(id));
      return container === undefined ? {} : containerSubject(agentState, container);
    },
  };
}

function findFrameworkInfo({ frameworks, history }: AgentState, id: string): FrameworkInfo | undefined {
  return frameworks.get(id) ?? history.frameworks().find(({ info }) => info.id?.value === id)?.info;
}

function rolesOf(info: FrameworkInfo | undefined): readonly string[] {
  if (info === undefined) return [];
  const isMultiRole = info.capabilities?.some(({ type }) => type === "MULTI_ROLE") === true;
  return isMultiRole ? (info.roles ?? []) : [info.role ?? "*"];
}

type Allocation = Pick<Task | ExecutorInfo, "resources">;

/** @param containerId selects one run; by default, all runs must have the same role */
function roleOfExecutor(
  agentState: AgentState,
  frameworkId: string,
  executorId: string,
  containerId?: string,
): string | undefined {
  const isSelected = (run: { readonly containerId: string }): boolean =>
    containerId === undefined || run.containerId === containerId;
  const live = executorContainers(agentState, frameworkId)
    .filter((run) => run.executorId === executorId && isSelected(run))
    .flatMap((run) => allocationsOf(agentState, run));
  const completed = agentState.history
    .executorsOf(frameworkId)
    .filter((run) => run.info.executor_id.value === executorId && isSelected(run))
    .flatMap(({ info, tasks }): readonly Allocation[] => [info, ...tasks]);
  return commonRole([...live, ...completed]);
}

function allocationsOf(
  agentState: AgentState,
  { containerId, executor }: ContainerRecord,
): readonly Allocation[] {
  return [
    executor ?? {},
    ...tasksWithin(agentState, containerId).map(({ info }) => info),
    ...agentState.history.tasksOf(containerId),
  ];
}

/** Returns undefined unless all resources are allocated to one role. */
function commonRole(allocations: readonly Allocation[]): string | undefined {
  const resources = allocations.flatMap((each) => each.resources ?? []);
  const [role, ...others] = new Set(resources.flatMap(({ allocation_info }) => allocation_info?.role ?? []));
  return others.length === 0 ? role : undefined;
}
