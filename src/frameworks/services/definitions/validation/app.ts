// Cross-field validation of apps, in Marathon's stages: a later stage runs only if the earlier ones pass.

import { CLUSTER_NETWORK } from "../../../../contract/cluster-network.ts";
import { validateConfigs } from "../../../shared/definitions/config-files.ts";
import { validateNamedVolumes } from "../../../shared/definitions/named-volumes.ts";
import { ROOT } from "../../../shared/definitions/paths.ts";
import type {
  AppConstraint,
  AppVolume,
  Constraint,
  ContainerPortMapping,
  Network,
} from "../../../shared/definitions/types.ts";
import { each, formatDouble, type Violations, when, within } from "../../../shared/definitions/violations.ts";
import { hasEveryAgentLabel } from "../../core/settings/labels.ts";
import { isNonEmpty } from "../normalization/legacy-fields.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { App, AppHealthCheck, PortDefinition } from "../types.ts";
import { validateAutoscaling } from "./autoscaling.ts";
import {
  constraintError,
  hasDuplicates,
  isUri,
  requireFeature,
  validateAcceptedRoles,
  validateEnvironment,
  validateId,
  validateLinuxInfo,
  validateNetworks,
  validatePullSecret,
  validateResidentRole,
  validateResourceLimits,
  validateRole,
  validateUnreachableStrategy,
} from "./common.ts";
import { validateMembers } from "./members.ts";
import { validateRestartPolicy } from "./restart-policy.ts";
import type { Roles } from "./roles.ts";
import { validateVolumes } from "./volumes.ts";

/** Validates deprecated fields, before they are migrated. */
export function* validateLegacyFields(app: App): Violations {
  const { container, ipAddress, networks, uris } = app;
  const docker = container?.docker;
  const isMesos = container?.type === "MESOS";
  yield* when(docker?.credential !== undefined, "/container/docker/credential", "must be empty");
  yield* when(isMesos && docker?.network !== undefined, "/container/docker/network", "must be empty");
  yield* when(isMesos && isNonEmpty(docker?.parameters), "/container/docker/parameters", "must be empty");
  yield* when(isMesos && isNonEmpty(docker?.portMappings), "/container/docker/portMappings", "must be empty");
  yield* when(
    container?.type === "DOCKER" && ipAddress?.discovery !== undefined,
    "/ipAddress",
    "ipAddress/discovery is not allowed for Docker containers",
  );
  yield* each("/uris", uris, (uri) => when(!isUri(uri), "", "URI has invalid syntax."));
  yield* when(isNonEmpty(uris) && isNonEmpty(app.fetch), "/uris", "may not be set in conjunction with fetch");
  yield* when(
    docker?.network !== undefined && isNonEmpty(networks),
    "",
    "must not specify both container.docker.network and networks",
  );
  yield* when(
    ipAddress !== undefined && isNonEmpty(networks),
    "",
    "must not specify both networks and ipAddress",
  );
  yield* validateLegacyPorts(app);
}

function* validateLegacyPorts({ ipAddress, portDefinitions, ports }: App): Violations {
  const isSame = ports?.join() === portDefinitions?.map(({ port }) => port).join();
  yield* when(hasDuplicates((ports ?? []).filter((port) => port !== 0)), "", "ports must be unique");
  yield* when(
    ipAddress !== undefined && (isNonEmpty(ports) || isNonEmpty(portDefinitions)),
    "",
    "cannot specify both an IP address and port",
  );
  yield* when(
    ports !== undefined && portDefinitions !== undefined && !isSame,
    "",
    "cannot specify both ports and port definitions",
  );
}

/** Validates an app after its deprecated fields are migrated and before the remaining defaults are applied. */
export function* validateApp(app: App, roles: Roles, settings: DefinitionSettings): Violations {
  const { cpus = 1, fetch, mem = 128, networks, role = roles.default, secrets = {} } = app;
  const hasSecrets = Object.keys(secrets).length > 0;
  yield* within("/id", validateId(app.id));
  yield* when(app.id === ROOT, "/id", "Path must contain at least one path element");
  yield* when(app.id === ROOT, "", "must not be root");
  yield* each("/dependencies", app.dependencies, validateId);
  yield* validateCommand(app);
  const volumePaths = (app.container?.volumes ?? []).map(({ containerPath }) => containerPath);
  yield* within(
    "/configs",
    validateConfigs(app.configs, { hasImage: app.container?.docker !== undefined, volumePaths }),
  );
  yield* within("/container", validateContainer(app, settings));
  yield* when(
    Math.max(app.instances ?? 1, app.autoscaling?.maxInstances ?? 1) > 1 &&
      app.container?.volumes?.some(isDvdi) === true,
    "",
    `Number of instances is limited to 1 when declaring DVDI volumes in app [${app.id}]`,
  );
  yield* within("/portDefinitions", validatePorts(app.portDefinitions ?? []));
  yield* validateHealthChecks(app);
  yield* each("/fetch", fetch, ({ uri }) => when(!isUri(uri), "/uri", "URI has invalid syntax."));
  yield* within("/resourceLimits", validateResourceLimits(app.resourceLimits, cpus, mem));
  if (hasSecrets) yield* requireFeature("secrets", "/secrets", settings);
  yield* within("/env", validateEnvironment(app.env, secrets, settings));
  if ((app.gpus ?? 0) > 0) yield* requireFeature("gpu_resources", "", settings);
  yield* validateReadinessChecks(app);
  yield* validateStrategies(app);
  yield* validateAutoscaling(app, mem);
  yield* validateRestartPolicy(app);
  yield* when(
    app.container?.type === "DOCKER" &&
      countNetworks(app, "container") > 1 &&
      !networks?.some(usesClusterNetwork),
    "",
    "may only specify a single container network when using the Docker container engine",
  );
  for (const constraint of app.constraints ?? []) yield* validateAppConstraint(constraint);
  yield* within("/networks", validateNetworks(networks, settings));
  yield* validatePortsForNetworks(app);
  yield* validateRole(role, roles);
  yield* within("/acceptedResourceRoles", validateAppAcceptedRoles(app, role));
}

/** Only `cluster` and named networks have `tepui.` labels. */
function usesClusterNetwork({ name, labels = {} }: Network): boolean {
  return name === CLUSTER_NETWORK || Object.keys(labels).some((key) => key.startsWith("tepui."));
}

function isDvdi(volume: AppVolume): boolean {
  return "external" in volume && volume.external.provider === "dvdi";
}

function* validateAppAcceptedRoles({ acceptedResourceRoles, residency }: App, role: string): Violations {
  if (acceptedResourceRoles?.length === 0) yield { path: "", error: "must not be empty" };
  else yield* validateAcceptedRoles("app", acceptedResourceRoles, residency !== undefined, role);
}

function* validateCommand({ args, cmd, container }: App): Violations {
  const hasCommand = cmd !== undefined;
  const hasArgs = isNonEmpty(args);
  const runsImage = container !== undefined && (container.type === "MESOS" || container.docker !== undefined);
  yield* when(
    hasCommand === hasArgs && (hasCommand || !runsImage),
    "",
    "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.",
  );
  yield* when(cmd?.length === 1, "", "must not be an empty string");
}

function countNetworks({ networks }: App, mode: Network["mode"]): number {
  return (networks ?? []).filter((network) => network.mode === mode).length;
}

function* validateContainer(app: App, settings: DefinitionSettings): Violations {
  const { container, secrets = {} } = app;
  if (container === undefined) return;
  const { docker, portMappings, type, volumes } = container;
  const pull = docker?.pullConfig;
  yield* within("/portMappings", validatePorts(portMappings ?? []));
  yield* each("/portMappings", portMappings, portMappingValidator(app));
  yield* within("/volumes", validateVolumes(volumes ?? [], secrets, settings));
  const isOnEveryAgent = hasEveryAgentLabel(app.labels ?? {});
  yield* within(
    "/volumes",
    validateNamedVolumes(app.id, container, { hasImage: docker !== undefined, isOnEveryAgent }),
  );
  if (type === "DOCKER") {
    yield* when(docker === undefined, "/docker", "not defined");
    yield* when(
      pull !== undefined,
      "/docker/pullConfig",
      "pullConfig is not supported with Docker containerizer",
    );
  } else if (pull !== undefined) {
    yield* validatePullSecret("/docker/pullConfig", pull.secret, secrets, settings);
  }
}

function portMappingValidator(app: App): (mapping: ContainerPortMapping) => Violations {
  const names = (app.networks ?? []).flatMap(({ name }) => name ?? []);
  const hasSeveral = countNetworks(app, "container") > 1;
  return function* ({ hostPort, networkNames }) {
    yield* when(
      hasSeveral && hostPort !== undefined && networkNames?.length !== 1,
      "",
      "networkNames must be a single item list when hostPort is specified and more than 1 container network is defined",
    );
    yield* each("/networkNames", networkNames, (name) =>
      when(!names.includes(name), "", `is not one of (${names.join(",")})`),
    );
  };
}

function* validatePorts(ports: readonly (PortDefinition | ContainerPortMapping)[]): Violations {
  const numbers = ports.flatMap((each) => ("port" in each && each.port !== 0 ? [each.port] : []));
  yield* when(hasDuplicates(ports.flatMap(({ name }) => name ?? [])), "", "Port names must be unique.");
  yield* when(hasDuplicates(numbers), "", "Ports must be unique.");
}

function* validatePortsForNetworks(app: App): Violations {
  const isOnHost = countNetworks(app, "host") > 0;
  const isOnContainerNetwork = countNetworks(app, "container") + countNetworks(app, "container/bridge") > 0;
  yield* when(
    isOnHost && isNonEmpty(app.container?.portMappings),
    "",
    "portMappings are not allowed with host-networking",
  );
  yield* when(
    isOnContainerNetwork && isNonEmpty(app.portDefinitions),
    "",
    "portDefinitions are only allowed with host-networking",
  );
}

/** Number of ports that a check's `portIndex` can refer to. */
function countPorts({ container, portDefinitions }: App): number {
  return (container?.portMappings ?? portDefinitions ?? []).length;
}

interface CheckPort {
  readonly port?: number;
  readonly portIndex?: number;
}

function hasPort({ port, portIndex }: CheckPort, ports: number): boolean {
  return portIndex === undefined ? port !== undefined || ports === 1 : portIndex < ports;
}

const WRONG_PORT_INDEX =
  "Health check port indices must address an element of the ports array or container port mappings.";

function* validateHealthChecks(app: App): Violations {
  const { container, healthChecks = [] } = app;
  const mesosChecks = healthChecks.filter(({ command, protocol = "HTTP" }) => {
    return command === undefined && (protocol.startsWith("MESOS_") || protocol === "COMMAND");
  });
  yield* each("/healthChecks", healthChecks, function* (check) {
    const isDocker = container?.type === "DOCKER" && check.protocol?.startsWith("MESOS_") === true;
    const isCommand = check.command !== undefined || check.protocol === "COMMAND";
    yield* when(!isCommand && !hasPort(check, countPorts(app)), "", WRONG_PORT_INDEX);
    yield* when(
      check.ipProtocol === "IPv6" && !isDocker,
      "",
      "IPv6 can only be used for container type DOCKER and Mesos http/https/tcp health checks",
    );
  });
  yield* when(mesosChecks.length > 1, "", "AppDefinition can contain at most one Mesos health check");
}

function* validateReadinessChecks({ container, portDefinitions, readinessChecks = [] }: App): Violations {
  const names = (container?.portMappings ?? portDefinitions ?? []).flatMap(({ name }) => name ?? []);
  const count = readinessChecks.length;
  yield* when(count > 1, "/readinessChecks/size", `got ${count}, expected 1 or less`);
  yield* each(
    "/readinessChecks",
    readinessChecks,
    function* ({ intervalSeconds = 30, portName = "http-api", timeoutSeconds = 10 }) {
      yield* when(
        !names.includes(portName),
        "/portName",
        `No port definition reference for portName ${portName}`,
      );
      yield* when(
        timeoutSeconds >= intervalSeconds,
        "/timeoutSeconds",
        `got ${timeoutSeconds}, expected less than ${intervalSeconds}`,
      );
    },
  );
}

function* validateStrategies({
  instances = 1,
  labels,
  residency,
  unreachableStrategy,
  upgradeStrategy,
}: App): Violations {
  const isSingle = labels?.MARATHON_SINGLE_INSTANCE_APP === "true";
  const { maximumOverCapacity: overCapacity = 0, minimumHealthCapacity: healthy = 0 } = upgradeStrategy ?? {};
  yield* when(isSingle && instances > 1, "", "Single instance app may only have one instance");
  yield* when(
    isSingle && healthy !== 0,
    "/upgradeStrategy/minimumHealthCapacity",
    `got ${formatDouble(healthy)}, expected 0.0`,
  );
  yield* when(
    (isSingle || residency !== undefined) && overCapacity !== 0,
    "/upgradeStrategy/maximumOverCapacity",
    `got ${formatDouble(overCapacity)}, expected 0.0`,
  );
  yield* when(
    residency !== undefined && unreachableStrategy !== undefined && unreachableStrategy !== "disabled",
    "",
    "unreachableStrategy must be disabled for resident tasks",
  );
}

const operators = ["UNIQUE", "CLUSTER", "GROUP_BY", "LIKE", "UNLIKE", "MAX_PER", "IS"] as const;

function* validateAppConstraint(constraint: AppConstraint): Violations {
  const [fieldName = "", operatorName = "", value] = constraint;
  const operator = operators.find((name) => name === operatorName.toUpperCase());
  const path = "/constraints";
  if (constraint.length < 2 || constraint.length > 3) {
    yield { path, error: "Each constraint must have either 2 or 3 fields" };
  } else if (fieldName === "") {
    yield { path, error: "illegal constraint specification" };
  } else if (operator === undefined) {
    const operatorList = "UNIQUE, CLUSTER, GROUP_BY, LIKE, MAX_PER, UNLIKE or IS";
    yield { path, error: `operator must be one of the following ${operatorList}` };
  } else {
    const parsed: Constraint = { fieldName, operator, ...(value === undefined ? {} : { value }) };
    const error = constraintError(parsed);
    if (error !== undefined) yield { path, error };
  }
}

/** Validates an app after all defaults are applied. */
export function* validateNormalizedApp(app: App, isResident: boolean, roles: Roles): Violations {
  const { check, container, role = roles.default, unreachableStrategy } = app;
  const port = check?.http ?? check?.tcp;
  if (isResident) yield* validateResidentRole("app", role, roles);
  yield* when(
    container?.type === "DOCKER" && container.linuxInfo !== undefined,
    "/container/linuxInfo",
    "must be empty",
  );
  yield* within("/container/linuxInfo", validateLinuxInfo(container?.linuxInfo));
  yield* when(
    check !== undefined && container?.type === "DOCKER",
    "",
    "AppDefinition must not use 'checks' if using docker",
  );
  yield* when(
    port !== undefined && !hasPort(port, countPorts(app)),
    "/check",
    "check port index must address an element of the ports array or container port mappings.",
  );
  yield* validateUnreachableStrategy("/unreachableStrategy", unreachableStrategy);
  yield* validateMembers(app, isResident);
}

/** Returns the error message for a malformed check or health check. Marathon responds to these with HTTP 500. */
export function findMalformedCheck({ check, healthChecks = [] }: App): string | undefined {
  const kinds = [check?.http, check?.tcp, check?.exec].filter((kind) => kind !== undefined).length;
  const problem = healthChecks.map(malformedHealthCheckError).find((each) => each !== undefined);
  if (problem !== undefined) return problem;
  return check === undefined || kinds === 1
    ? undefined
    : "illegal RAML Check: expected one of http, tcp or exec checks";
}

function malformedHealthCheckError(check: AppHealthCheck): string | undefined {
  const { command, path, port, protocol = "HTTP" } = check;
  if (command === undefined) {
    return protocol === "COMMAND" ? "illegal protocol COMMAND for non-command health check" : undefined;
  }
  if (path !== undefined || port !== undefined) {
    return `Invalid combination of HealthCheck parameters in ${toScalaString(check)}`;
  }
  return protocol === "COMMAND" ? undefined : `illegal protocol ${protocol} specified with command`;
}

/** Formats the check like Scala's `toString`, as Marathon's error message does. */
function toScalaString(check: AppHealthCheck): string {
  const some = (value: unknown) => (value === undefined ? "None" : `Some(${value})`);
  const parts = [
    some(check.command && `AppCommandCheck(${check.command.value})`),
    check.gracePeriodSeconds,
    some(check.ignoreHttp1xx),
    check.intervalSeconds,
    check.maxConsecutiveFailures,
    some(check.path),
    some(check.port),
    some(check.portIndex),
    check.protocol,
    check.ipProtocol,
    check.timeoutSeconds,
    check.delaySeconds,
  ];
  return `AppHealthCheck(${parts.join(",")})`;
}
