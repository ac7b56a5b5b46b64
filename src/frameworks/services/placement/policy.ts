// Checks an app or a pod against its namespace's workload policy.

import type { Offer, OfferOperation } from "../../../contract/types.ts";
import { requestingMemory } from "../../../contract/workload-policy/maxima.ts";
import { seededRandom } from "../../../kernel/random.ts";
import { Peers } from "../../../placement/peers.ts";
import { type Namespaces, namespaceOf } from "../../shared/definitions/namespaces.ts";
import {
  checkDefinitionPolicy,
  type FieldViolation,
  findViolation,
  type SampleLaunch,
} from "../../shared/tasks/policy.ts";
import { type FindSecret, secretsOf } from "../../shared/tasks/secrets.ts";
import { roleOf } from "../core/run-spec.ts";
import { settingsOf } from "../core/settings/settings.ts";
import type { PlaceInstance } from "../interfaces.ts";
import type { Instance, RunSpec } from "../model.ts";
import { launchApp } from "./task-info/app-task.ts";
import type { Grant } from "./task-info/launch.ts";
import { launchPod } from "./task-info/pod-tasks.ts";

const SAMPLE_PORT = 31_000;
const SAMPLE_ID = { value: "sample" };
const SAMPLE_OFFER: Offer = {
  id: SAMPLE_ID,
  framework_id: SAMPLE_ID,
  agent_id: SAMPLE_ID,
  hostname: "sample",
};

const POD_CONTAINER_FIELDS: Readonly<Record<string, string>> = {
  root: "/user",
  privileged: "/linuxInfo",
  "plain-processes": "/image",
  registries: "/image",
};

export function checkSpecPolicy(spec: RunSpec, namespaces: Namespaces): FieldViolation | undefined {
  if (spec.kind === "app")
    return checkDefinitionPolicy(spec.definition, namespaces, (definition) =>
      sampleLaunch({ ...spec, definition }),
    );
  const violation = findViolation(spec.definition.id, namespaces, () => sampleLaunch(spec));
  if (violation === undefined) return undefined;
  const { rule, at, message: error, namespace, denials } = violation;
  return { path: podField(rule, at), error, namespace, denials };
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
  if (rule === "priority") return "/priority";
  return `/containers(${container})${POD_CONTAINER_FIELDS[rule] ?? ""}`;
}

function sampleLaunch(spec: RunSpec): SampleLaunch {
  const { launch, launch_group: group } = sampleOperation(spec, () => undefined);
  const memory = settingsOf(spec).containers.map(({ mem }) => mem);
  const tasks = launch?.task_infos ?? group?.task_group.tasks ?? [];
  return {
    tasks: tasks.map((task, at) => requestingMemory(task, memory[at] ?? 0)),
    executor: group?.executor,
  };
}

/** The launch of one instance, without resources. */
export function sampleOperation(spec: RunSpec, secret: FindSecret): OfferOperation {
  const grant = sampleGrant(spec, secret);
  return (spec.kind === "app" ? launchApp(spec.definition, grant) : launchPod(spec.definition, grant))
    .operation;
}

function sampleGrant(spec: RunSpec, secret: FindSecret): Grant {
  const { id: specId, version: specVersion, secrets } = spec.definition;
  const instance: Instance = {
    id: "sample",
    specId,
    specVersion,
    incarnation: 1,
    condition: "Scheduled",
    goal: "Running",
    since: 0,
    tasks: {},
  };
  // A sample is sent to the masters, so it must be the same in every run of a simulation.
  const generator = seededRandom(specId);
  return {
    offer: SAMPLE_OFFER,
    place: { agentId: "sample", host: "sample", attributes: [], volumes: [] },
    request: {
      spec,
      instance,
      peers: new Peers([]),
      random: () => generator.uint32() / 2 ** 32,
      nowMs: 0,
      secret,
    },
    resources: [],
    volumes: [],
    ports: [],
    hostPorts: settingsOf(spec).ports.map(({ hostPort }, at) =>
      hostPort === 0 ? SAMPLE_PORT + at : (hostPort ?? 0),
    ),
    secretOf: secretsOf(secrets, secret),
  };
}
