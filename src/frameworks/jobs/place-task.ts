// Builds the LAUNCH operation for a run's task if it fits an offer.

import { pathOfJob } from "../../contract/auth/service-rules.ts";
import { toRlimitInfo } from "../../contract/container-options/rlimits.ts";
import { PRIORITY_LABEL } from "../../contract/priority-label.ts";
import {
  DEMAND_LABEL,
  GANG_LABEL,
  LOST_SECONDS_LABEL,
  PREEMPTIBLE_LABEL,
} from "../../contract/queue-labels.ts";
import { FORWARD_LOGS_LABEL } from "../../contract/task-logs.ts";
import type { ContainerInfo, TaskInfo } from "../../contract/types.ts";
import type { Address } from "../../kernel/address.ts";
import { CREATOR_LABEL, WORKLOAD_LABEL, workloadLabel } from "../../kernel/declarations/workload.ts";
import { matchRegex } from "../../placement/constraints/regex.ts";
import { placementLabelFor } from "../sdk/placement/label.ts";
import { checkOffer, takeFrom } from "../sdk/placement/offer.ts";
import type { Namespaces } from "../shared/definitions/namespaces.ts";
import type { TaskDefinition } from "../shared/definitions/types.ts";
import { formatDouble } from "../shared/definitions/violations.ts";
import { identityOfJob, withNetworkIdentity } from "../shared/placement/networks.ts";
import type { Place } from "../shared/placement/place.ts";
import { placeOf } from "../shared/placement/place-of.ts";
import { commandInfoOf } from "../shared/tasks/command.ts";
import { containerInfoOf } from "../shared/tasks/container.ts";
import { withImagePin } from "../shared/tasks/image-pin.ts";
import { killPolicyOf } from "../shared/tasks/kill-policy.ts";
import { labelsOf } from "../shared/tasks/labels.ts";
import { omitUndefined } from "../shared/tasks/omit-undefined.ts";
import { checkDefinitionPolicy, type FieldViolation } from "../shared/tasks/policy.ts";
import { type FindSecret, type SecretOf, secretsOf } from "../shared/tasks/secrets.ts";
import type { PlaceTask, TaskToPlace } from "./core/ports.ts";
import { describeTask, needsOfTask } from "./definitions/demand.ts";
import type { RunSpec } from "./definitions/types.ts";
import { containerOfJob, volumeRequestsOfJob } from "./definitions/volumes.ts";
import { gangAddressOf, gangPortPosition, gangVariables, withGangName } from "./gang-task.ts";

/** Name of the jobs' store. */
export const JOBS_STORE = "jobs";

const NS_PER_SECOND = 1_000_000_000n;
const SAMPLE = "sample";
const NO_PORTS = { ports: [], hostPorts: [] };

/** @param secret looks up a secret by its source */
export function newTaskPlacement(secret: FindSecret): PlaceTask {
  return (open, request, wallMs) => {
    const { jobId, work: runSpec } = request;
    const needs = needsOfTask(jobId, runSpec);
    if (checkOffer(needs, open, { wallMs, matches: matchRegex }) !== null) return { kind: "rejected" };
    const place = placeOf(open.offer, open.site);
    const { resources, dynamicPorts, rest } = takeFrom(open, needs, needs.gang && gangPortPosition(request));
    const address = needs.gang && gangAddressOf(request, place, dynamicPorts[0]);
    const secretOf = secretsOf(runSpec.secrets, secret, runSpec.secretVersions);
    const task: TaskInfo = {
      ...taskOf(taskDefinitionOf(jobId, runSpec), request, place, secretOf, address),
      agent_id: open.offer.agent_id,
      resources,
    };
    const pinned = request.imagePin === undefined ? task : withImagePin(task, request.imagePin);
    return {
      kind: "placed",
      operations: [{ type: "LAUNCH", launch: { task_infos: [pinned] } }],
      remaining: rest,
      ...(address && { address }),
    };
  };
}

/** The path of a violation is that of the field in a `TaskDefinition`. */
export function checkJobPolicy(
  jobId: string,
  runSpec: RunSpec,
  namespaces: Namespaces,
  { [FORWARD_LOGS_LABEL]: forwardLogs }: Readonly<Record<string, string>> = {},
): FieldViolation | undefined {
  const request = { jobId, work: runSpec, forwardLogs, taskId: SAMPLE, runId: SAMPLE, index: 0, attempt: 1 };
  const place = { agentId: SAMPLE, host: SAMPLE, attributes: [], volumes: [] };
  const secretOf = secretsOf(runSpec.secrets, () => undefined);
  return checkDefinitionPolicy(taskDefinitionOf(jobId, runSpec), namespaces, (definition) => ({
    tasks: [{ ...taskOf(definition, request, place, secretOf), agent_id: { value: SAMPLE } }],
  }));
}

function taskOf(
  definition: TaskDefinition,
  request: TaskToPlace,
  place: Place,
  secretOf: SecretOf,
  gangAddress?: Address,
): Omit<TaskInfo, "agent_id"> {
  const { taskId, jobId, work: runSpec } = request;
  const { timeLimitSeconds, taskKillGracePeriodSeconds, priority } = runSpec;
  const defaults = { ...variablesOf(request, place.host), ...gangVariables(request, gangAddress) };
  // The job's own variables take precedence.
  const variables = Object.entries({ ...defaults, ...runSpec.env }).map(([name, value]) =>
    typeof value === "string"
      ? { name, value }
      : ({ name, type: "SECRET", secret: secretOf(value.secret) } as const),
  );
  const info = containerInfoOf(definition, taskId, NO_PORTS, secretOf, JOBS_STORE);
  const container = withGangName(withUlimits(info, runSpec), runSpec, gangAddress);
  const identity = identityOfJob(
    jobId,
    request.topGroup === undefined ? {} : { TEPUI_TOP_GROUP: request.topGroup },
  );
  const placement =
    volumeRequestsOfJob(jobId, runSpec).length === 0
      ? undefined
      : placementLabelFor(describeTask(jobId, runSpec));
  return {
    name: jobId,
    task_id: { value: taskId },
    command: commandInfoOf(definition, { variables }),
    ...omitUndefined({ container: withNetworkIdentity(container, identity, place) }),
    ...labelsOf({
      ...(priority === 0 ? undefined : { [PRIORITY_LABEL]: String(priority) }),
      [runSpec.gang === true ? GANG_LABEL : DEMAND_LABEL]: request.runId,
      ...(runSpec.backfill === true && { [PREEMPTIBLE_LABEL]: "true" }),
      ...(request.lostSeconds !== undefined && { [LOST_SECONDS_LABEL]: String(request.lostSeconds) }),
      ...(request.forwardLogs !== undefined && { [FORWARD_LOGS_LABEL]: request.forwardLogs }),
      [WORKLOAD_LABEL]: workloadLabel({ kind: "job", path: pathOfJob(jobId) }).value,
      ...(request.createdBy === undefined ? undefined : { [CREATOR_LABEL]: request.createdBy }),
      ...(placement && { [placement.key]: placement.value }),
    }),
    ...killPolicyOf(taskKillGracePeriodSeconds),
    ...(timeLimitSeconds === undefined
      ? {}
      : { max_completion_time: { nanoseconds: BigInt(timeLimitSeconds) * NS_PER_SECOND } }),
  };
}

function withUlimits(info: ContainerInfo | undefined, { ulimits }: RunSpec): ContainerInfo | undefined {
  return ulimits === undefined ? info : { type: "MESOS", ...info, rlimit_info: toRlimitInfo(ulimits) };
}

function variablesOf(request: TaskToPlace, host: string): Readonly<Record<string, string>> {
  const { taskId, jobId, runId, index, attempt, work: runSpec, scheduledAt } = request;
  return {
    HOST: host,
    MESOS_TASK_ID: taskId,
    TEPUI_JOB: jobId,
    TEPUI_RUN: runId,
    TEPUI_INDEX: String(index),
    TEPUI_INSTANCES: String(runSpec.instances),
    TEPUI_ATTEMPT: String(attempt),
    ...(scheduledAt === undefined ? {} : { TEPUI_SCHEDULED_AT: new Date(scheduledAt).toISOString() }),
    ...chronosVariables(request),
  };
}

/** Set for every job, because Chronos' API serves every job. Chronos counts attempts from 0. */
function chronosVariables(request: TaskToPlace): Readonly<Record<string, string>> {
  const { taskId, jobId, owner = "", attempt, work: runSpec, scheduledAt, createdAt } = request;
  return {
    mesos_task_id: taskId,
    CHRONOS_JOB_NAME: jobId,
    CHRONOS_JOB_OWNER: owner,
    CHRONOS_JOB_RUN_TIME: String(scheduledAt ?? createdAt ?? ""),
    CHRONOS_JOB_RUN_ATTEMPT: String(attempt - 1),
    CHRONOS_RESOURCE_CPU: formatDouble(runSpec.cpus),
    CHRONOS_RESOURCE_MEM: formatDouble(runSpec.mem),
    CHRONOS_RESOURCE_DISK: formatDouble(runSpec.disk),
  };
}

function taskDefinitionOf(jobId: string, runSpec: RunSpec): TaskDefinition {
  const { cmd, args, user, configs, artifacts, networks } = runSpec;
  return {
    id: pathOfJob(jobId),
    networks,
    fetch: artifacts.map(({ extract = true, ...artifact }) => ({ ...artifact, extract })),
    ...omitUndefined({ cmd, args, user, configs, container: containerOfJob(runSpec) }),
  };
}
