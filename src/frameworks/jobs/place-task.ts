// Builds the LAUNCH operation for a run's task if it fits an offer. The run spec is converted to an app definition, so
// that jobs and services share the code that builds tasks.

import { pathOfJob } from "../../contract/auth/service-rules.ts";
import { PRIORITY_LABEL } from "../../contract/priority-label.ts";
import type { TaskInfo } from "../../contract/types.ts";
import type { OfferConstraint } from "../sdk/index.ts";
import type { AppDefinition } from "../services/definitions/types.ts";
import { formatDouble } from "../services/definitions/validation/common.ts";
import type { Place } from "../services/model.ts";
import { Constraints } from "../services/placement/constraints.ts";
import { agentConstraintsOf } from "../services/placement/demand.ts";
import { canJoinNetworks, identityOfJob, withNetworkIdentity } from "../services/placement/networks.ts";
import { placeOf } from "../services/placement/place-of.ts";
import { takeScalars } from "../services/placement/resources/requests.ts";
import { preferPlainResources } from "../services/placement/resources/reservations.ts";
import { ResourcePool } from "../services/placement/resources/resource-pool.ts";
import { type FindSecret, type SecretOf, secretsOf } from "../services/placement/secrets.ts";
import { killPolicyOf } from "../services/placement/task-info/app-task.ts";
import { commandOfApp } from "../services/placement/task-info/command.ts";
import { containerOfApp } from "../services/placement/task-info/container.ts";
import { labelsOf } from "../services/placement/task-info/labels.ts";
import { omitUndefined } from "../services/placement/task-info/omit-undefined.ts";
import type { PlaceTask, TaskToPlace } from "./core/ports.ts";
import type { RunSpec } from "./definitions/types.ts";
import { containerOfJob } from "./definitions/volumes.ts";

/** Name of the jobs' store. */
export const JOBS_STORE = "jobs";

const NS_PER_SECOND = 1_000_000_000n;
/** Job constraints depend only on the agent, not on other instances. */
const NO_PEERS = { instances: [], except: "", since: "" };
const NO_PORTS = { ports: [], hostPorts: [] };

/** @param secret looks up a secret by its source */
export function newTaskPlacement(secret: FindSecret): PlaceTask {
  const constraints = new Constraints();
  const apps = new WeakMap<RunSpec, AppDefinition>();
  const appOf = (runSpec: RunSpec): AppDefinition => {
    const app = apps.get(runSpec) ?? toApp(runSpec);
    apps.set(runSpec, app);
    return app;
  };
  return ({ offer, resources = [] }, request) => {
    const app = appOf(request.work);
    const place = placeOf(offer);
    if (!canJoinNetworks(app.networks, place)) return { kind: "rejected" };
    if (!constraints.areMet({ kind: "app", definition: app }, place, NO_PEERS)) return { kind: "rejected" };
    const pool = new ResourcePool(resources, preferPlainResources);
    const taken = takeScalars(pool, [request.work]);
    if (typeof taken === "string") return { kind: "rejected" };
    const task: TaskInfo = {
      ...taskOf(app, request, place, secretsOf(app.secrets, secret)),
      agent_id: offer.agent_id,
      resources: taken.flat(),
    };
    return {
      kind: "placed",
      operations: [{ type: "LAUNCH", launch: { task_infos: [task] } }],
      remaining: { offer, resources: pool.resources },
    };
  };
}

export function constraintsOfJob(runSpec: RunSpec): readonly OfferConstraint[] {
  return agentConstraintsOf({ kind: "app", definition: toApp(runSpec) });
}

function taskOf(
  app: AppDefinition,
  request: TaskToPlace,
  place: Place,
  secretOf: SecretOf,
): Omit<TaskInfo, "agent_id"> {
  const { taskId, jobId, work: runSpec } = request;
  const { timeLimitSeconds, taskKillGracePeriodSeconds, priority } = runSpec;
  // The job's own variables take precedence.
  const variables = Object.entries({ ...variablesOf(request, place.host), ...runSpec.env }).map(
    ([name, value]) =>
      typeof value === "string"
        ? { name, value }
        : ({ name, type: "SECRET", secret: secretOf(value.secret) } as const),
  );
  const container = containerOfApp({ ...app, id: pathOfJob(jobId) }, taskId, NO_PORTS, secretOf, JOBS_STORE);
  return {
    name: jobId,
    task_id: { value: taskId },
    command: commandOfApp(app, { variables }),
    ...omitUndefined({ container: withNetworkIdentity(container, identityOfJob(jobId), place) }),
    ...labelsOf(priority === 0 ? {} : { [PRIORITY_LABEL]: String(priority) }),
    ...killPolicyOf(taskKillGracePeriodSeconds),
    ...(timeLimitSeconds === undefined
      ? {}
      : { max_completion_time: { nanoseconds: BigInt(timeLimitSeconds) * NS_PER_SECOND } }),
  };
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

/** Converts a run spec to the parts of an app definition that are needed to build a task. */
export function toApp(runSpec: RunSpec): AppDefinition {
  const { cmd, args, cpus, mem, disk, gpus, user, secrets, artifacts, networks, placement } = runSpec;
  return {
    id: "/",
    ...{ cpus, mem, disk, gpus, secrets, networks },
    ...omitUndefined({ cmd, args, user, configs: runSpec.configs, container: containerOfJob(runSpec) }),
    fetch: artifacts.map(({ extract = true, ...artifact }) => ({ ...artifact, extract })),
    constraints: placement.constraints.map(({ attribute, operator, value = "" }) => [
      attribute,
      operator,
      value,
    ]),
    backoffFactor: 1,
    backoffSeconds: 0,
    maxLaunchDelaySeconds: 0,
    executor: "",
    instances: 1,
    killSelection: "YOUNGEST_FIRST",
    labels: {},
    requirePorts: false,
    role: "*",
    unreachableStrategy: "disabled",
    upgradeStrategy: { maximumOverCapacity: 0, minimumHealthCapacity: 0 },
    version: "",
    versionInfo: { lastScalingAt: "", lastConfigChangeAt: "" },
  };
}
