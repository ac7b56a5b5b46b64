// Derives a task's address and readiness from its statuses.

import { decodeStored } from "../../contract/codec/encoded.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { TaskStatus } from "../../contract/types.ts";
import type { DeclaredHealth } from "../../dns/zone/declared-health.ts";
import { checkedHealth } from "../../dns/zone/read-task.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import { overlaps } from "../../kernel/cidr.ts";
import type { EncodedMessage } from "../../kernel/encoded-message.ts";
import type { AgentId, FrameworkId, TaskId } from "../../kernel/ids.ts";
import { findTask } from "../../state/lookups.ts";
import type { ClusterState, Framework, Task } from "../../state/model.ts";
import type { TaskNetwork } from "../../state/network/model.ts";
import { namespaceOfTask } from "../../state/network/task-namespace.ts";
import { isTerminal } from "../../state/statuses.ts";
import { hasDnsRecords } from "../dns/feed.ts";

/** A live task that is a member of a network or a backend of a virtual address. */
export interface Endpoint {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly agentId: AgentId;
  /** As it was when the task was read. */
  readonly framework: Framework["spec"];
  /** Identifies the container. The tasks of a pod share one. */
  readonly container: string;
  readonly network: TaskNetwork;
  /** The container's address for a member, and otherwise the agent's. Null until it is known. */
  readonly address: string | null;
  /** Its addresses on the cluster network. Only an executor with delegated addresses has more than one. */
  readonly members: readonly string[];
  /** It runs and has passed its own check. */
  readonly isUp: boolean;
  /** It is up, and its framework declares nothing else. */
  readonly isReady: boolean;
  /** The namespace of a task that was launched before the namespace existed. */
  readonly adoptedBy: string | undefined;
  /** The id of the container, if its networks have changed since the launch. */
  readonly changedContainer: string | undefined;
}

export function taskKey(frameworkId: FrameworkId, taskId: TaskId): string {
  return `${frameworkId}/${taskId}`;
}

/** Returns null if the task has ended or does not use the network. */
export function readEndpoint(
  state: ClusterState,
  health: DeclaredHealth,
  frameworkId: FrameworkId,
  taskId: TaskId,
): Endpoint | null {
  const task = findTask(state, frameworkId, taskId);
  const spec = state.frameworks.get(frameworkId)?.spec;
  if (task?.network === undefined || spec === undefined || isTerminal(task.state)) return null;
  const { network, agentId, executorId } = task;
  const subnet = state.network.agents.get(agentId)?.subnet ?? null;
  const { statuses, addresses } = neededStatuses(subnet, task, network);
  const isUp =
    hasDnsRecords(task) &&
    // A draining agent kills its other tasks at once, without a kill request in the log.
    (network.hasHandover || !state.draining.has(agentId)) &&
    checkedHealth(network.hasHealthCheck, statuses[0] ?? null) === "healthy";
  const isMember = network.networks.length > 0 || network.isChanged === true;
  const isShared = isMember && network.sharesExecutorNetwork;
  const container = isShared ? `${frameworkId}/${agentId}/${executorId}` : taskKey(frameworkId, taskId);
  const reported = isMember ? addresses : [];
  const members = network.isDelegated ? reported : reported.slice(0, 1);
  const address = isMember ? (members[0] ?? null) : agentAddress(state, agentId);
  const adoptedBy = network.namespace === undefined ? namespaceOfTask(state, spec, task) : undefined;
  const changedContainer =
    network.isChanged && statuses.flatMap((each) => each.container_status?.container_id?.value ?? [])[0];
  return {
    frameworkId,
    taskId,
    agentId,
    framework: spec,
    container,
    network,
    address,
    members,
    isUp,
    isReady: isUp && isDeclaredHealthy(health, taskId, spec),
    adoptedBy,
    changedContainer,
  };
}

/** Decodes no status. A declaration also ends with its task, and that end may not have been read yet. */
export function isReadyNow(state: ClusterState, health: DeclaredHealth, endpoint: Endpoint): boolean {
  const { frameworkId, taskId, framework, isUp } = endpoint;
  const task = isUp ? findTask(state, frameworkId, taskId) : undefined;
  return task !== undefined && hasDnsRecords(task) && isDeclaredHealthy(health, taskId, framework);
}

function isDeclaredHealthy(health: DeclaredHealth, taskId: TaskId, spec: Framework["spec"]): boolean {
  return health.healthOf(taskId, spec.name, spec.principal ?? "") === "healthy";
}

/** Whether two readings of one task give the same entries, apart from its readiness. */
export function isSamePlace(a: Endpoint, b: Endpoint): boolean {
  const fields = ["agentId", "container", "network", "address", "adoptedBy", "changedContainer"] as const;
  return fields.every((name) => a[name] === b[name]) && a.members.join() === b.members.join();
}

/** Decoding is slow, and the newest status usually has both the health and the address. */
function neededStatuses(subnet: string | null, task: Task, network: TaskNetwork) {
  const read = (some: Task["statuses"]) => {
    const statuses = agentStatuses(some.map(({ wire }) => wire));
    return { statuses, addresses: containerAddresses(subnet, statuses) };
  };
  const newest = read(task.statuses.slice(-1));
  const hasAddress = network.networks.length === 0 || newest.addresses.length > 0;
  const isEnough = newest.statuses.length > 0 && hasAddress && !network.isDelegated && !network.isChanged;
  return isEnough ? newest : read(task.statuses);
}

/** Whether a change of its framework or of the namespaces has affected the endpoint. It decodes no status. */
export function isOutdated(state: ClusterState, endpoint: Endpoint): boolean {
  const { frameworkId, taskId, framework, network, adoptedBy } = endpoint;
  const task = findTask(state, frameworkId, taskId);
  const spec = state.frameworks.get(frameworkId)?.spec;
  if (task?.network === undefined || spec === undefined || isTerminal(task.state)) return true;
  if (spec.name !== framework.name || spec.principal !== framework.principal) return true;
  return network.namespace === undefined && adoptedBy !== namespaceOfTask(state, spec, task);
}

/**
 * Newest first. Statuses that the master generated have neither an address nor a health check's result. A missing uuid
 * does not identify them: the status of a task that was adopted after a restore has none either.
 */
export function agentStatuses(statuses: readonly (EncodedMessage | object)[]): readonly TaskStatus[] {
  return statuses
    .flatMap((status) => decodeStored(messageTypes.TaskStatus, status) ?? [])
    .filter(({ source }) => source !== "SOURCE_MASTER")
    .reverse();
}

/** An address outside the agent's subnet is ignored, so that no status can claim another agent's container. */
export function containerAddresses(
  subnet: string | null,
  statuses: readonly TaskStatus[],
): readonly string[] {
  const found: string[] = [];
  for (const { container_status } of statuses)
    for (const { ip_addresses = [] } of container_status?.network_infos ?? [])
      for (const { ip_address: each = "" } of ip_addresses)
        if (subnet !== null && ipVersionOf(each) === 4 && overlaps(subnet, each)) found.push(each);
  return found.length < 2 ? found : [...new Set(found)];
}

function agentAddress({ network, agents }: ClusterState, agentId: AgentId): string | null {
  const spec = agents.get(agentId)?.spec;
  const candidates = [spec?.ip, network.agents.get(agentId)?.address, spec?.hostname];
  return candidates.find((each) => each !== undefined && ipVersionOf(each) === 4) ?? null;
}
