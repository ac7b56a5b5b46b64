// Builds the ContainerSpec of a container that has no task: a nested, debug or standalone container.

import { hasFlag, parseBoolean } from "../../contract/container-options/docker-values.ts";
import { commandEnvironment } from "../../contract/container-options/secrets.ts";
import type { ContainerInfo, Parameter } from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { sharedNetwork } from "../networks/joined-spec.ts";
import type { ContainerSpec } from "../runtime.ts";
import type { ContainerLaunchRequest } from "../supervisor/container-call-types.ts";
import type { SupervisorSettings } from "../supervisor/core.ts";
import { toCommandLine } from "./command.ts";
import { buildSpec, DEFAULT_PATH } from "./container-spec.ts";
import { taskLimits } from "./resource-limits.ts";
import { TERMINAL_VARIABLES } from "./terminal.ts";

/** The container's resource usage counts against its parent's limits. */
const NO_LIMITS = { cpuMillis: 0, cpuHard: false, memoryBytes: 0 } as const;

/**
 * Builds the spec of a command that runs inside a running container. The command inherits the container's environment
 * and, unless it names another, its user.
 */
export function execSpec(
  id: ContainerId,
  { containerId, spec }: ContainerRecord,
  { command, container, io }: ContainerLaunchRequest,
): ContainerSpec {
  const commandVariables = commandEnvironment(command).variables;
  const {
    mounts: _mounts,
    volumes: _volumes,
    imageCommand: _imageCommand,
    network: _network,
    terminal: _terminal,
    hasInput: _hasInput,
    hasAllCapabilities: _hasAllCapabilities,
    executor: _executor,
    layer: _layer,
    ...parentSpec
  } = spec;
  const variables = io?.terminal == null ? spec.environment : { ...TERMINAL_VARIABLES, ...spec.environment };
  const network = sharedNetwork(spec);
  const parameters = execParameters(container);
  const workingFolder = parameters?.findLast(({ key }) => key === "workdir")?.value;
  return {
    ...parentSpec,
    id,
    argv: toCommandLine(command).argv,
    environment: { ...variables, ...commandVariables },
    agentVariables: Object.keys(variables).filter((name) => !Object.hasOwn(commandVariables, name)),
    ...(command.user === undefined ? {} : { user: command.user }),
    ...(network === undefined ? {} : { network }),
    ...(workingFolder === undefined ? {} : { workingFolder }),
    ...(hasFlag(parameters, "privileged") ? { hasAllCapabilities: true } : {}),
    limits: NO_LIMITS,
    inside: containerId,
    ...(io === undefined ? {} : { io }),
  };
}

/** A DockerInfo with an empty image holds the options of `docker exec`. Returns undefined for any other container. */
export function execParameters(container: ContainerInfo | undefined): readonly Parameter[] | undefined {
  return container?.docker?.image === "" ? (container.docker.parameters ?? []) : undefined;
}

export function unsupportedExecParameters(
  container: ContainerInfo | undefined,
  { image }: ContainerSpec,
): readonly string[] {
  const isSupported = ({ key, value }: Parameter): boolean =>
    key === "workdir"
      ? value.startsWith("/") && !value.includes("\0")
      : key === "privileged" && parseBoolean(value) !== undefined;
  return (execParameters(container) ?? [])
    .filter((parameter) => image === undefined || !isSupported(parameter))
    .map(
      ({ key, value }) => `DockerInfo.parameters "${key}" with "${value}" for a command in this container`,
    );
}

export interface TasklessPlacement {
  readonly settings: SupervisorSettings;
  readonly containerId: ContainerId;
  /** Sandbox path, relative to the work directory. */
  readonly sandbox: string;
  readonly parent: ContainerRecord | null;
}

/** Builds the spec of a container that has its own image, or none. It shares its parent's network. */
export function tasklessSpec(placement: TasklessPlacement, request: ContainerLaunchRequest): ContainerSpec {
  const { settings, containerId, sandbox, parent } = placement;
  const { command, container, resources = [], io } = request;
  const dir = settings.absoluteSandbox(sandbox);
  const framework = { user: parent?.spec.user ?? "", name: "" };
  const fullPlacement = {
    settings,
    agentId: "",
    containerId,
    framework,
    frameworkId: parent?.frameworkId ?? "",
    sandbox,
    ...(parent === null ? {} : { pod: parent }),
  };
  const agentEnvironment = { PATH: DEFAULT_PATH, MESOS_SANDBOX: dir, MESOS_DIRECTORY: dir };
  const spec = buildSpec(fullPlacement, command, container, agentEnvironment, taskLimits({ resources }));
  // A container's own terminal outlives the agent, so the agent does not hold its streams.
  return io === undefined || spec.terminal !== undefined ? spec : { ...spec, io };
}
