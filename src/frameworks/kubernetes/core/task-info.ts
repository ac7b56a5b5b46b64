// Builds the tasks of control plane replicas, nodes and pods.

import { durationOfMs } from "../../../contract/durations.ts";
import { TASK_CGROUP_LABEL } from "../../../contract/executor-labels.ts";
import { PRIORITY_LABEL } from "../../../contract/priority-label.ts";
import { FORWARD_LOGS_LABEL } from "../../../contract/task-logs.ts";
import type { ExecutorInfo, KillPolicy, Resource, TaskInfo } from "../../../contract/types.ts";
import { BATCH_LABEL, HANDOVER_LABEL } from "../../../kernel/declarations/handover-label.ts";
import { creatorLabels } from "../../../kernel/declarations/workload.ts";
import type { Random } from "../../../kernel/ports.ts";
import { placementLabel, restartGroupLabel, workloadLabel } from "../../sdk/pure.ts";
import { UNRESTRICTED } from "../client/node-terms.ts";
import type { Pod } from "../client/types.ts";
import {
  CONTROL_PLANE_COMMAND,
  CONTROL_PLANE_LIMITS,
  CONTROL_PLANE_RESOURCES,
} from "../control-plane/definition.ts";
import { type ClusterSpec, CREATOR_ANNOTATION, FORWARD_LOGS_ANNOTATION, nodeNameOf } from "../model.ts";
import { networkLabel } from "../network/labels.ts";
import { NODE_EXECUTOR, NODE_RESOURCES } from "../node/definition.ts";
import type { ExecutorData, ExecutorKind, TaskData } from "../protocol.ts";
import { type PodVolume, volumesContainer } from "../storage/claims.ts";
import { agentConstraintsOf, placementOf } from "./constraints.ts";
import { EVICTION_SECONDS } from "./limits.ts";
import { podNameOf } from "./lookups.ts";
import type { ExecutorRecord, State } from "./model.ts";
import type { PodSize, Size } from "./pod-size.ts";
import { constraintsOf, selectedAgents } from "./selectors.ts";
import { groupOfExecutor, groupOfPod } from "./waiting/restarts.ts";

export const POD_TASK_PREFIX = "pod.";

/** The part of `EXECUTOR_SIZES` that an executor keeps after its tasks have ended. */
export const EXECUTOR_OWN_SIZE: Size = { scalars: { cpus: 0.05, mem: 192 }, ports: [] };

/** An executor together with its own task. */
export const EXECUTOR_SIZES: Readonly<Record<ExecutorKind, Size>> = {
  "control-plane": { scalars: CONTROL_PLANE_RESOURCES, ports: [0] },
  node: { scalars: NODE_RESOURCES, ports: [] },
};

/** Kubernetes' default. */
const POD_GRACE_SECONDS_DEFAULT = 30;
/** An annotation can have 256 KiB. */
const CREATOR_LENGTH = 256;
const HANDOVER = { key: HANDOVER_LABEL, value: String(EVICTION_SECONDS) };

export function newId(prefix: string, random: Random): string {
  return `${prefix}.${random.uint32().toString(16).padStart(8, "0")}`;
}

/** Undefined unless the task is a pod's. */
export function podUidOf(taskId: string): string | undefined {
  return taskId.startsWith(POD_TASK_PREFIX) ? taskId.split(".")[1] : undefined;
}

export function executorInfoOf(
  id: string,
  kind: ExecutorKind,
  { etcd: _, ...spec }: ClusterSpec,
  resources: readonly Resource[],
): ExecutorRecord["info"] {
  const { command, labels } =
    kind === "node" ? NODE_EXECUTOR : { command: CONTROL_PLANE_COMMAND, labels: {} };
  return {
    type: "CUSTOM",
    executor_id: { value: id },
    name: `Kubernetes ${spec.name} ${kind}`,
    command,
    resources,
    labels: { labels: Object.entries(labels).map(([key, value]) => ({ key, value })) },
    data: JSON.stringify({ kind, spec } satisfies ExecutorData),
  };
}

export function executorTaskOf(
  spec: ClusterSpec,
  record: ExecutorRecord,
  resources: readonly Resource[],
): TaskInfo {
  const { id, kind, hostname, labels } = record;
  const data: TaskData = kind === "node" ? { kind, nodeName: nodeNameOf(hostname), labels } : { kind };
  return {
    ...taskOn(record, id, data, resources),
    name: kind,
    ...(kind === "control-plane" ? { limits: CONTROL_PLANE_LIMITS } : {}),
    labels: {
      labels: [
        HANDOVER,
        networkLabel(kind),
        clusterLabel(spec),
        restartGroupLabel(groupOfExecutor(spec, record)),
        ...creatorLabels(spec.createdBy),
      ],
    },
  };
}

export interface PodLaunch {
  readonly id: string;
  readonly pod: Pod;
  readonly limits: PodSize["limits"];
  readonly resources: readonly Resource[];
  readonly volumes: readonly PodVolume[];
}

export function podTaskOf(
  state: State,
  node: ExecutorRecord,
  { id, pod, limits, resources, volumes }: PodLaunch,
): TaskInfo {
  const { namespace, name, uid } = pod.metadata;
  const {
    priority = 0,
    activeDeadlineSeconds,
    terminationGracePeriodSeconds = POD_GRACE_SECONDS_DEFAULT,
  } = pod.spec;
  const group = groupOfPod(pod, node.agentId);
  const optsOut = pod.metadata.annotations?.[FORWARD_LOGS_ANNOTATION]?.trim().toLowerCase() === "false";
  const labels = [
    HANDOVER,
    { key: PRIORITY_LABEL, value: String(priority) },
    clusterLabel(state.spec),
    ...creatorLabels(creatorOf(state.spec, pod)),
    ...((pod.spec.restartPolicy ?? "Always") === "Always" ? [] : [BATCH_LABEL]),
    ...(group === undefined ? [] : [restartGroupLabel(group)]),
    ...(optsOut ? [{ key: FORWARD_LOGS_LABEL, value: "false" }] : []),
  ];
  return {
    ...taskOn(node, id, { kind: "pod", namespace, name, uid }, resources),
    ...volumesContainer(volumes),
    name: podNameOf(pod),
    limits: { cpus: { value: limits.cpus }, mem: { value: limits.mem } },
    labels: {
      labels: [
        ...labels,
        // The masters need the whole placement to move the pod's volumes.
        ...(volumes.length === 0 ? selectorLabelsOf(state, pod) : [placementLabel(placementOf(state, pod))]),
        { key: TASK_CGROUP_LABEL, value: `pod${uid}` },
      ],
    },
    kill_policy: killPolicyOf(Math.min(Math.max(terminationGracePeriodSeconds, 0), EVICTION_SECONDS)),
    ...(activeDeadlineSeconds !== undefined && {
      max_completion_time: durationOfMs(activeDeadlineSeconds * 1_000),
    }),
  };
}

/** A pod that starts at once states no demand, so only this label tells `tepui whatif` which agents it selects. */
function selectorLabelsOf(state: State, pod: Pod) {
  const selectsAgents =
    selectedAgents(pod) !== undefined || constraintsOf(pod, UNRESTRICTED).every(({ length }) => length > 0);
  return selectsAgents
    ? [placementLabel({ constraints: agentConstraintsOf(state, pod, UNRESTRICTED), ...selectedAgents(pod) })]
    : [];
}

/** The pods of operators and add-ons count toward the cluster's creator. */
function creatorOf({ createdBy }: ClusterSpec, { metadata }: Pod): string | undefined {
  return metadata.annotations?.[CREATOR_ANNOTATION]?.slice(0, CREATOR_LENGTH) || createdBy;
}

function clusterLabel({ name, role }: ClusterSpec) {
  return workloadLabel({ kind: "kubernetes", path: role === "*" ? `/${name}` : `/${role}/${name}` });
}

function taskOn(
  { agentId, info }: ExecutorRecord,
  id: string,
  data: TaskData,
  resources: readonly Resource[],
) {
  const executor: ExecutorInfo = { ...info, data: bytesOf(info.data) };
  const ids = { task_id: { value: id }, agent_id: { value: agentId } };
  return { ...ids, resources, executor, data: bytesOf(JSON.stringify(data)) };
}

function killPolicyOf(graceSeconds: number): KillPolicy {
  return { grace_period: { nanoseconds: BigInt(graceSeconds) * 1_000_000_000n } };
}

/** Pure code has no TextEncoder, so other characters than ASCII are escaped. */
function bytesOf(json: string): Uint8Array {
  const ascii = json.replaceAll(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return Uint8Array.from(ascii, (character) => character.charCodeAt(0));
}
