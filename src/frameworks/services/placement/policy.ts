// Checks a definition against its namespace's workload policy, by building the tasks that it would launch.
import type { ExecutorInfo, Offer, TaskInfo } from "../../../contract/types.ts";
import { checkTaskPolicy } from "../../../contract/workload-policy/check-task.ts";
import { checkLocalNetworks } from "../../../contract/workload-policy/local-networks.ts";
import { roleOf } from "../core/run-spec.ts";
import { type Namespaces, namespaceOf } from "../definitions/namespaces.ts";
import type { AppDefinition } from "../definitions/types.ts";
import type { PlaceInstance } from "../interfaces.ts";
import type { Instance, RunSpec } from "../model.ts";
import { secretsOf } from "./secrets.ts";
import { portsOf } from "./spec-ports.ts";
import { launchApp } from "./task-info/app-task.ts";
import type { Grant } from "./task-info/launch.ts";
import { launchPod } from "./task-info/pod-tasks.ts";

const FRAMEWORK_USER = "root";
const SAMPLE_PORT = 31_000;
const SAMPLE_ID = { value: "sample" };
const SAMPLE_OFFER: Offer = {
  id: SAMPLE_ID,
  framework_id: SAMPLE_ID,
  agent_id: SAMPLE_ID,
  hostname: "sample",
};

export interface FieldViolation {
  /** The field of the definition, such as `/container/docker/privileged`. */
  readonly path: string;
  readonly error: string;
}

const APP_FIELDS: Readonly<Record<string, string>> = {
  root: "/user",
  privileged: "/container/docker/privileged",
  "host-mounts": "/container/volumes",
  "host-network": "/networks",
  registries: "/container/docker/image",
};

const POD_CONTAINER_FIELDS: Readonly<Record<string, string>> = {
  root: "/user",
  privileged: "/linuxInfo",
  "plain-processes": "/image",
  registries: "/image",
};

export function checkSpecPolicy(spec: RunSpec, namespaces: Namespaces): FieldViolation | undefined {
  const name = namespaceOf(spec.definition.id, namespaces);
  const policy = namespaces.policies.get(name ?? "");
  if (name === undefined || policy === undefined) return undefined;
  const checkNetworks = ({ container }: Pick<TaskInfo, "container">) =>
    namespaces.hasClusterNetwork
      ? checkLocalNetworks({ name, policy }, container, namespaces.localNetworks)
      : null;
  const violationsOf = (each: RunSpec) => {
    const { tasks, executor } = sampleLaunch(each);
    return tasks.map(
      (task) =>
        checkTaskPolicy({ name, policy }, task, executor, FRAMEWORK_USER) ?? checkNetworks(executor ?? task),
    );
  };
  const violations = violationsOf(spec);
  const at = violations.findIndex((each) => each !== null);
  const violation = violations[at];
  if (violation === undefined || violation === null) return undefined;
  const { rule, message: error } = violation;
  if (spec.kind === "pod") return { path: podField(rule, at), error };
  const [cause] =
    withoutEachField(spec.definition).find(
      ([, definition]) => violationsOf({ ...spec, definition })[0]?.message !== error,
    ) ?? [];
  return { path: cause ?? APP_FIELDS[rule] ?? "/container", error };
}

/** A resident service can keep a role outside its namespace, where the master does not apply the policy. */
export function withPolicyCheck(place: PlaceInstance, current: () => Namespaces): PlaceInstance {
  return (offer, request) => {
    const { spec } = request;
    const namespaces = current();
    const isOutside = namespaceOf(roleOf(spec), namespaces) !== namespaceOf(spec.definition.id, namespaces);
    return isOutside && checkSpecPolicy(spec, namespaces) !== undefined
      ? { kind: "rejected", reason: "UnfulfilledRole" }
      : place(offer, request);
  };
}

function podField(rule: string, container: number): string {
  if (rule === "host-network") return "/networks";
  return `/containers(${container})${POD_CONTAINER_FIELDS[rule] ?? ""}`;
}

/** These fields can violate several rules. A field is the cause if the violation disappears without it. */
function withoutEachField(app: AppDefinition): readonly (readonly [string, AppDefinition])[] {
  const { container } = app;
  if (container?.docker === undefined) return [];
  const docker = { ...container.docker, parameters: [] };
  return [
    ["/container/docker/parameters", { ...app, container: { ...container, docker } }],
    ["/container/linuxInfo", { ...app, container: { ...container, linuxInfo: {} } }],
    ["/fetch", { ...app, fetch: [] }],
  ];
}

function sampleLaunch(spec: RunSpec): {
  readonly tasks: readonly TaskInfo[];
  readonly executor: ExecutorInfo | undefined;
} {
  const grant = sampleGrant(spec);
  const { launch, launch_group: group } = (
    spec.kind === "app" ? launchApp(spec.definition, grant) : launchPod(spec.definition, grant)
  ).operation;
  return { tasks: launch?.task_infos ?? group?.task_group.tasks ?? [], executor: group?.executor };
}

function sampleGrant(spec: RunSpec): Grant {
  const { id: specId, version: specVersion, secrets } = spec.definition;
  const instance: Instance = {
    ...{ id: "sample", specId, specVersion, incarnation: 1 },
    ...{ condition: "Scheduled", goal: "Running", since: 0, tasks: {} },
  };
  const secret = () => undefined;
  return {
    offer: SAMPLE_OFFER,
    place: { agentId: "sample", host: "sample", attributes: [], volumes: [] },
    request: { spec, instance, peers: [], random: Math.random, nowMs: 0, secret },
    resources: [],
    volumes: [],
    ports: [],
    hostPorts: portsOf(spec).map(({ hostPort }, at) => (hostPort === 0 ? SAMPLE_PORT + at : (hostPort ?? 0))),
    secretOf: secretsOf(secrets, secret),
  };
}
