// What the runtime is told of containers without a task.
import type { ContainerId } from "../kernel/ids.ts";
import type { ContainerOrder } from "./container-orders.ts";
import { DEFAULT_PATH, specOf } from "./container-spec.ts";
import type { SupervisorSettings } from "./core.ts";
import { limitsOfTask } from "./limits-of-tasks.ts";
import { sharedNetwork } from "./networks/joined-spec.ts";
import type { ContainerRecord } from "./records.ts";
import type { ContainerSpec } from "./runtime.ts";
import { wordsOf } from "./wishes/command.ts";
import { variablesOf } from "./wishes/secrets.ts";
import { TERMINAL_VARIABLES } from "./wishes/terminal.ts";

/** What a container counts for is counted for the one around it. */
const NO_LIMITS = { cpuMillis: 0, cpuHard: false, memoryBytes: 0 } as const;

/** In a running container: with its environment and, unless the command names another, its user. */
export function insideSpec(
  id: ContainerId,
  { containerId, spec }: ContainerRecord,
  { command, io }: ContainerOrder,
): ContainerSpec {
  const own = variablesOf(command).variables;
  const {
    mounts: _mounts,
    volumes: _volumes,
    imageCommand: _words,
    network: _own,
    terminal: _seen,
    ...around
  } = spec;
  const variables = io?.terminal == null ? spec.environment : { ...TERMINAL_VARIABLES, ...spec.environment };
  const network = sharedNetwork(spec);
  return {
    ...around,
    id,
    argv: wordsOf(command).argv,
    environment: { ...variables, ...own },
    agentVariables: Object.keys(variables).filter((name) => !Object.hasOwn(own, name)),
    ...(command.user === undefined ? {} : { user: command.user }),
    ...(network === undefined ? {} : { network }),
    limits: NO_LIMITS,
    inside: containerId,
    ...(io === undefined ? {} : { io }),
  };
}

export interface BarePlacement {
  readonly settings: SupervisorSettings;
  readonly containerId: ContainerId;
  /** Path of the sandbox below the work folder. */
  readonly sandbox: string;
  readonly parent: ContainerRecord | null;
}

/** With an image of its own, or none; in the network of the container that it is in. */
export function bareSpec(placement: BarePlacement, order: ContainerOrder): ContainerSpec {
  const { settings, containerId, sandbox, parent } = placement;
  const { command, container, resources = [], io } = order;
  const folder = settings.absoluteSandbox(sandbox);
  const framework = { user: parent?.spec.user ?? "", name: "" };
  const place = {
    settings,
    agentId: "",
    containerId,
    framework,
    frameworkId: parent?.frameworkId ?? "",
    sandbox,
    ...(parent === null ? {} : { pod: parent }),
  };
  const given = { PATH: DEFAULT_PATH, MESOS_SANDBOX: folder, MESOS_DIRECTORY: folder };
  const spec = specOf(place, command, container, given, limitsOfTask({ resources }));
  // A terminal of its own goes on without the agent.
  return io === undefined || spec.terminal !== undefined ? spec : { ...spec, io };
}
