// Builds a task's environment: Marathon's variables for the task and its ports, and the definition's own.
import type { Environment, EnvironmentVariable } from "../../../../contract/types.ts";
import type { KVLabels } from "../../../shared/definitions/types.ts";
import { formatDouble } from "../../../shared/definitions/violations.ts";
import type { SecretOf } from "../../../shared/tasks/secrets.ts";
import type {
  AppDefinition,
  EnvVars,
  PodContainer,
  PodDefinition,
  Resources,
} from "../../definitions/types.ts";
import { isHostNetwork, type SpecPort } from "../spec-ports.ts";

/** A later variable overrides an earlier one. Not an object: names such as `PORT_31000` make V8 create a class each. */
type Variables = (readonly [name: string, value: EnvVars[string]])[];

/** Longer labels are not exported as variables. */
const VALUE_CHARACTERS_MAX = 512;
const LABEL_PREFIX = "MARATHON_APP_LABEL_";
const PORT_MIN = 1025;
const PORT_MAX = 65_535;

export interface TaskContext {
  readonly taskId: string;
  readonly host: string;
  readonly ports: readonly SpecPort[];
  /** 0 for a port that has no host port. */
  readonly hostPorts: readonly number[];
  readonly random: () => number;
  readonly secretOf: SecretOf;
}

/** The definition's variables override Marathon's. */
export function environmentOfApp(app: AppDefinition, context: TaskContext): Environment {
  const image = app.container?.docker?.image;
  const variables: Variables = [
    ["MESOS_TASK_ID", context.taskId],
    ["MARATHON_APP_ID", app.id],
    ["MARATHON_APP_VERSION", app.version],
    ...(image === undefined ? [] : [["MARATHON_APP_DOCKER_IMAGE", image] as const]),
    ...resourceVariables("MARATHON_APP_RESOURCE", app),
    ...labelVariables(app.labels),
    ...portVariables(context),
    ["HOST", context.host],
    ...Object.entries(app.env ?? {}),
  ];
  return environmentOf(variables, context.secretOf);
}

/**
 * In a pod, Marathon's variables override the definition's.
 * @param context contains the ports of the entire pod
 */
export function environmentOfContainer(
  pod: PodDefinition,
  container: PodContainer,
  executorId: string,
  context: TaskContext,
): Environment {
  const variables: Variables = [
    ...Object.entries(pod.environment ?? {}),
    ...Object.entries(container.environment ?? {}),
    ["HOST", context.host],
    ["MESOS_TASK_ID", context.taskId],
    ["MESOS_EXECUTOR_ID", executorId],
    ["MARATHON_APP_ID", pod.id],
    ["MARATHON_APP_VERSION", pod.version],
    ["MARATHON_CONTAINER_ID", container.name],
    ...resourceVariables("MARATHON_CONTAINER_RESOURCE", container.resources),
    ...labelVariables({ ...pod.labels, ...container.labels }),
    ...endpointVariables(isHostNetwork(pod.networks), context),
  ];
  return environmentOf(variables, context.secretOf);
}

function environmentOf(all: Variables, secretOf: SecretOf): Environment {
  const variables: EnvironmentVariable[] = [];
  for (const [name, value] of new Map(all)) {
    variables.push(
      typeof value === "string" ? { name, value } : { name, type: "SECRET", secret: secretOf(value.secret) },
    );
  }
  return { variables };
}

function resourceVariables(prefix: string, { cpus, mem, disk = 0, gpus = 0 }: Resources): Variables {
  return [
    [`${prefix}_CPUS`, formatDouble(cpus)],
    [`${prefix}_MEM`, formatDouble(mem)],
    [`${prefix}_DISK`, formatDouble(disk)],
    [`${prefix}_GPUS`, String(gpus)],
  ];
}

function labelVariables(labels: KVLabels): Variables {
  const short = Object.entries(labels).filter(
    ([key, value]) =>
      key.length < VALUE_CHARACTERS_MAX - LABEL_PREFIX.length && value.length < VALUE_CHARACTERS_MAX,
  );
  const named = short.map(([key, value]) => [toVariableName(key), value] as const);
  return [
    ["MARATHON_APP_LABELS", named.map(([name]) => name).join(" ")],
    ...named.map(([name, value]) => [LABEL_PREFIX + name, value] as const),
  ];
}

/** Converts text to a valid variable name. */
export function toVariableName(text: string): string {
  return text.replaceAll(/[^a-zA-Z0-9_]+/g, "_").toUpperCase();
}

/**
 * Sets `PORT0`, `PORT1`, … by index, `PORT_8080` by declared number, `PORT_HTTP` by name, `PORT` to the first port and
 * `PORTS` to all.
 */
function portVariables({ ports, hostPorts, random }: TaskContext): Variables {
  if (ports.length === 0) return [];
  const variables: Variables = [];
  const numbers = ports.map(({ containerPort }, at) => hostPorts[at] || containerPort || randomPort(random));
  for (const [at, { declared, name }] of ports.entries()) {
    const number = String(numbers[at]);
    variables.push([`PORT${at}`, number]);
    variables.push([`PORT_${declared === 0 ? number : declared}`, number]);
    if (name === undefined || hostPorts[at] === 0) continue;
    // Marathon's name can contain dashes, which shells cannot read, so a sanitized name is set too.
    variables.push([`PORT_${name.toUpperCase()}`, number]);
    variables.push([`PORT_${toVariableName(name)}`, number]);
  }
  const reachable = numbers.filter((_, at) => hostPorts[at] !== 0 || ports[at]?.containerPort === 0);
  const [first] = reachable;
  if (first !== undefined) variables.push(["PORT", String(first)]);
  variables.push(["PORTS", reachable.join(",")]);
  return variables;
}

/** On a container network every port is free. */
function randomPort(random: () => number): number {
  return PORT_MIN + Math.floor(random() * (PORT_MAX - PORT_MIN));
}

function endpointVariables(onHost: boolean, { ports, hostPorts }: TaskContext): Variables {
  const variables: Variables = [];
  for (const [at, { name = "", containerPort }] of ports.entries()) {
    const [host = 0, container = 0] = [hostPorts[at], containerPort];
    const inside = onHost ? host : container || host;
    if (inside > 0) variables.push([`ENDPOINT_${toVariableName(name)}`, String(inside)]);
    if (host > 0) variables.push([`EP_HOST_${toVariableName(name)}`, String(host)]);
    if (!onHost && inside > 0) variables.push([`EP_CONTAINER_${toVariableName(name)}`, String(inside)]);
  }
  return variables;
}
