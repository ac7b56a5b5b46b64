// Builds a task's environment: Marathon's variables for the task and its ports, and the definition's own.
import type { Environment, EnvironmentVariable } from "../../../../contract/types.ts";
import type {
  AppDefinition,
  EnvVars,
  KVLabels,
  PodContainer,
  PodDefinition,
  Resources,
} from "../../definitions/types.ts";
import { formatDouble } from "../../definitions/validation/common.ts";
import type { SecretOf } from "../secrets.ts";
import { isHostNetwork, type SpecPort } from "../spec-ports.ts";

type Variables = Readonly<Record<string, string>>;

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
  const builtIn = {
    MESOS_TASK_ID: context.taskId,
    MARATHON_APP_ID: app.id,
    MARATHON_APP_VERSION: app.version,
    ...(image === undefined ? {} : { MARATHON_APP_DOCKER_IMAGE: image }),
    ...resourceVariables("MARATHON_APP_RESOURCE", app),
    ...labelVariables(app.labels),
    ...portVariables(context),
    HOST: context.host,
  };
  return environmentOf([builtIn, app.env ?? {}], context.secretOf);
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
  const builtIn = {
    HOST: context.host,
    MESOS_TASK_ID: context.taskId,
    MESOS_EXECUTOR_ID: executorId,
    MARATHON_APP_ID: pod.id,
    MARATHON_APP_VERSION: pod.version,
    MARATHON_CONTAINER_ID: container.name,
    ...resourceVariables("MARATHON_CONTAINER_RESOURCE", container.resources),
    ...labelVariables({ ...pod.labels, ...container.labels }),
    ...endpointVariables(isHostNetwork(pod.networks), context),
  };
  return environmentOf([pod.environment ?? {}, container.environment ?? {}, builtIn], context.secretOf);
}

function environmentOf(layers: readonly EnvVars[], secretOf: SecretOf): Environment {
  const variables: EnvVars = Object.fromEntries(layers.flatMap((layer) => Object.entries(layer)));
  return {
    variables: Object.entries(variables).map(
      ([name, value]): EnvironmentVariable =>
        typeof value === "string"
          ? { name, value }
          : { name, type: "SECRET", secret: secretOf(value.secret) },
    ),
  };
}

function resourceVariables(prefix: string, { cpus, mem, disk = 0, gpus = 0 }: Resources): Variables {
  return {
    [`${prefix}_CPUS`]: formatDouble(cpus),
    [`${prefix}_MEM`]: formatDouble(mem),
    [`${prefix}_DISK`]: formatDouble(disk),
    [`${prefix}_GPUS`]: String(gpus),
  };
}

function labelVariables(labels: KVLabels): Variables {
  const short = Object.entries(labels).filter(
    ([key, value]) =>
      key.length < VALUE_CHARACTERS_MAX - LABEL_PREFIX.length && value.length < VALUE_CHARACTERS_MAX,
  );
  const named = short.map(([key, value]) => [toVariableName(key), value] as const);
  return {
    MARATHON_APP_LABELS: named.map(([name]) => name).join(" "),
    ...Object.fromEntries(named.map(([name, value]) => [LABEL_PREFIX + name, value])),
  };
}

/** Converts text to a valid variable name. */
function toVariableName(text: string): string {
  return text.replaceAll(/[^a-zA-Z0-9_]+/g, "_").toUpperCase();
}

/**
 * Sets `PORT0`, `PORT1`, … by index, `PORT_8080` by declared number, `PORT_HTTP` by name, `PORT` to the first port and
 * `PORTS` to all.
 */
function portVariables({ ports, hostPorts, random }: TaskContext): Variables {
  if (ports.length === 0) return {};
  const variables: Record<string, string> = {};
  const numbers = ports.map(({ containerPort }, at) => hostPorts[at] || containerPort || randomPort(random));
  for (const [at, { declared, name }] of ports.entries()) {
    const number = String(numbers[at]);
    variables[`PORT${at}`] = number;
    variables[`PORT_${declared === 0 ? number : declared}`] = number;
    if (name === undefined || hostPorts[at] === 0) continue;
    // Marathon's name can contain dashes, which shells cannot read, so a sanitized name is set too.
    variables[`PORT_${name.toUpperCase()}`] = number;
    variables[`PORT_${toVariableName(name)}`] = number;
  }
  const reachable = numbers.filter((_, at) => hostPorts[at] !== 0 || ports[at]?.containerPort === 0);
  const [first] = reachable;
  return {
    ...variables,
    ...(first === undefined ? {} : { PORT: String(first) }),
    PORTS: reachable.join(","),
  };
}

/** On a container network every port is free. */
function randomPort(random: () => number): number {
  return PORT_MIN + Math.floor(random() * (PORT_MAX - PORT_MIN));
}

function endpointVariables(onHost: boolean, { ports, hostPorts }: TaskContext): Variables {
  const variables: Record<string, string> = {};
  for (const [at, { name = "", containerPort }] of ports.entries()) {
    const [host = 0, container = 0] = [hostPorts[at], containerPort];
    const inside = onHost ? host : container || host;
    if (inside > 0) variables[`ENDPOINT_${toVariableName(name)}`] = String(inside);
    if (host > 0) variables[`EP_HOST_${toVariableName(name)}`] = String(host);
    if (!onHost && inside > 0) variables[`EP_CONTAINER_${toVariableName(name)}`] = String(inside);
  }
  return variables;
}
