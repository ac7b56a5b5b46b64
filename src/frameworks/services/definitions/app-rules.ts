// Cross-field validation of apps, in Marathon's stages: a later stage runs only if the earlier ones pass.
import {
  acceptedRoleFaults,
  constraintFault,
  decimal,
  each,
  environmentFaults,
  type Faults,
  hasTwins,
  idFaults,
  isUri,
  limitFaults,
  linuxFaults,
  needsFeature,
  networkFaults,
  residentRoleFaults,
  roleFaults,
  unreachableFaults,
  when,
  within,
} from "./common-rules.ts";
import { isFilled } from "./modern.ts";
import { ROOT } from "./paths.ts";
import type { Roles } from "./roles.ts";
import type { DefinitionSettings } from "./settings.ts";
import type {
  App,
  AppConstraint,
  AppHealthCheck,
  AppVolume,
  Constraint,
  ContainerPortMapping,
  Network,
  PortDefinition,
} from "./types.ts";
import { volumeFaults } from "./volume-rules.ts";

/** Validates deprecated fields, before they are migrated. */
export function* legacyFaults(app: App): Faults {
  const { container, ipAddress, networks, uris } = app;
  const docker = container?.docker;
  const isMesos = container?.type === "MESOS";
  yield* when(docker?.credential !== undefined, "/container/docker/credential", "must be empty");
  yield* when(isMesos && docker?.network !== undefined, "/container/docker/network", "must be empty");
  yield* when(isMesos && isFilled(docker?.parameters), "/container/docker/parameters", "must be empty");
  yield* when(isMesos && isFilled(docker?.portMappings), "/container/docker/portMappings", "must be empty");
  yield* when(
    container?.type === "DOCKER" && ipAddress?.discovery !== undefined,
    "/ipAddress",
    "ipAddress/discovery is not allowed for Docker containers",
  );
  yield* within(
    "/uris",
    each(uris, (uri) => when(!isUri(uri), "", "URI has invalid syntax.")),
  );
  yield* when(isFilled(uris) && isFilled(app.fetch), "/uris", "may not be set in conjunction with fetch");
  yield* when(
    docker?.network !== undefined && isFilled(networks),
    "",
    "must not specify both container.docker.network and networks",
  );
  yield* when(
    ipAddress !== undefined && isFilled(networks),
    "",
    "must not specify both networks and ipAddress",
  );
  yield* legacyPortFaults(app);
}

function* legacyPortFaults({ ipAddress, portDefinitions, ports }: App): Faults {
  const isSame = ports?.join() === portDefinitions?.map(({ port }) => port).join();
  yield* when(hasTwins((ports ?? []).filter((port) => port !== 0)), "", "ports must be unique");
  yield* when(
    ipAddress !== undefined && (isFilled(ports) || isFilled(portDefinitions)),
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
export function* appFaults(app: App, roles: Roles, settings: DefinitionSettings): Faults {
  const { cpus = 1, fetch, mem = 128, networks, role = roles.default, secrets = {} } = app;
  const hasSecrets = Object.keys(secrets).length > 0;
  yield* within("/id", idFaults(app.id));
  yield* when(app.id === ROOT, "/id", "Path must contain at least one path element");
  yield* when(app.id === ROOT, "", "must not be root");
  yield* within("/dependencies", each(app.dependencies, idFaults));
  yield* commandFaults(app);
  yield* within("/container", containerFaults(app, settings));
  yield* when(
    (app.instances ?? 1) > 1 && app.container?.volumes?.some(isDvdi) === true,
    "",
    `Number of instances is limited to 1 when declaring DVDI volumes in app [${app.id}]`,
  );
  yield* within("/portDefinitions", portFaults(app.portDefinitions ?? []));
  yield* healthFaults(app);
  yield* within(
    "/fetch",
    each(fetch, ({ uri }) => when(!isUri(uri), "/uri", "URI has invalid syntax.")),
  );
  yield* within("/resourceLimits", limitFaults(app.resourceLimits, cpus, mem));
  if (hasSecrets) yield* needsFeature("secrets", "/secrets", settings);
  yield* within("/env", environmentFaults(app.env, secrets, settings));
  yield* gpuFaults(app, settings);
  yield* readinessFaults(app);
  yield* strategyFaults(app);
  yield* when(
    app.container?.type === "DOCKER" && networksOf(app, "container") > 1,
    "",
    "may only specify a single container network when using the Docker container engine",
  );
  for (const constraint of app.constraints ?? []) yield* appConstraintFaults(constraint);
  yield* within("/networks", networkFaults(networks, settings));
  yield* portsBesideNetworks(app);
  yield* roleFaults(role, roles);
  yield* within("/acceptedResourceRoles", acceptedFaults(app, role));
}

function isDvdi(volume: AppVolume): boolean {
  return "external" in volume && volume.external.provider === "dvdi";
}

function* acceptedFaults({ acceptedResourceRoles, residency }: App, role: string): Faults {
  if (acceptedResourceRoles?.length === 0) yield { path: "", error: "must not be empty" };
  else yield* acceptedRoleFaults("app", acceptedResourceRoles, residency !== undefined, role);
}

function* commandFaults({ args, cmd, container }: App): Faults {
  const hasCommand = cmd !== undefined;
  const hasArgs = isFilled(args);
  const runsImage = container !== undefined && (container.type === "MESOS" || container.docker !== undefined);
  yield* when(
    hasCommand === hasArgs && (hasCommand || !runsImage),
    "",
    "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.",
  );
  yield* when(cmd?.length === 1, "", "must not be an empty string");
}

function networksOf({ networks }: App, mode: Network["mode"]): number {
  return (networks ?? []).filter((network) => network.mode === mode).length;
}

function* containerFaults(app: App, settings: DefinitionSettings): Faults {
  const { container, secrets = {} } = app;
  if (container === undefined) return;
  const { docker, portMappings, type, volumes } = container;
  const pull = docker?.pullConfig;
  yield* within("/portMappings", portFaults(portMappings ?? []));
  yield* within("/portMappings", each(portMappings, mappingRules(app)));
  yield* within("/volumes", volumeFaults(volumes ?? [], secrets, settings));
  if (type === "DOCKER") {
    yield* when(docker === undefined, "/docker", "not defined");
    yield* when(
      pull !== undefined,
      "/docker/pullConfig",
      "pullConfig is not supported with Docker containerizer",
    );
  } else if (pull !== undefined) {
    yield* needsFeature("secrets", "/docker/pullConfig", settings);
    yield* when(
      !Object.hasOwn(secrets, pull.secret),
      "/docker/pullConfig",
      "pullConfig.secret must refer to an existing secret",
    );
  }
}

function mappingRules(app: App): (mapping: ContainerPortMapping) => Faults {
  const names = (app.networks ?? []).flatMap(({ name }) => name ?? []);
  const hasSeveral = networksOf(app, "container") > 1;
  return function* ({ hostPort, networkNames }) {
    yield* when(
      hasSeveral && hostPort !== undefined && networkNames?.length !== 1,
      "",
      "networkNames must be a single item list when hostPort is specified and more than 1 container network is defined",
    );
    yield* within(
      "/networkNames",
      each(networkNames, (name) => when(!names.includes(name), "", `is not one of (${names.join(",")})`)),
    );
  };
}

function* portFaults(ports: readonly (PortDefinition | ContainerPortMapping)[]): Faults {
  const numbers = ports.flatMap((each) => ("port" in each && each.port !== 0 ? [each.port] : []));
  yield* when(hasTwins(ports.flatMap(({ name }) => name ?? [])), "", "Port names must be unique.");
  yield* when(hasTwins(numbers), "", "Ports must be unique.");
}

function* portsBesideNetworks(app: App): Faults {
  const isOnHost = networksOf(app, "host") > 0;
  const isElsewhere = networksOf(app, "container") + networksOf(app, "container/bridge") > 0;
  yield* when(
    isOnHost && isFilled(app.container?.portMappings),
    "",
    "portMappings are not allowed with host-networking",
  );
  yield* when(
    isElsewhere && isFilled(app.portDefinitions),
    "",
    "portDefinitions are only allowed with host-networking",
  );
}

/** Number of ports that a check's `portIndex` can refer to. */
function portsOf({ container, portDefinitions }: App): number {
  return (container?.portMappings ?? portDefinitions ?? []).length;
}

interface PortOfCheck {
  readonly port?: number;
  readonly portIndex?: number;
}

function hasPort({ port, portIndex }: PortOfCheck, ports: number): boolean {
  return portIndex === undefined ? port !== undefined || ports === 1 : portIndex < ports;
}

const WRONG_PORT_INDEX =
  "Health check port indices must address an element of the ports array or container port mappings.";

function* healthFaults(app: App): Faults {
  const { container, healthChecks = [] } = app;
  const byMesos = healthChecks.filter(({ command, protocol = "HTTP" }) => {
    return command === undefined && (protocol.startsWith("MESOS_") || protocol === "COMMAND");
  });
  yield* within(
    "/healthChecks",
    each(healthChecks, function* (check) {
      const isDocker = container?.type === "DOCKER" && check.protocol?.startsWith("MESOS_") === true;
      const isCommand = check.command !== undefined || check.protocol === "COMMAND";
      yield* when(!isCommand && !hasPort(check, portsOf(app)), "", WRONG_PORT_INDEX);
      yield* when(
        check.ipProtocol === "IPv6" && !isDocker,
        "",
        "IPv6 can only be used for container type DOCKER and Mesos http/https/tcp health checks",
      );
    }),
  );
  yield* when(byMesos.length > 1, "", "AppDefinition can contain at most one Mesos health check");
}

function* gpuFaults({ container, gpus = 0 }: App, settings: DefinitionSettings): Faults {
  if (gpus === 0) return;
  yield* when(container?.type === "DOCKER", "", "GPU resources only work with the Mesos containerizer");
  yield* needsFeature("gpu_resources", "", settings);
}

function* readinessFaults({ container, portDefinitions, readinessChecks = [] }: App): Faults {
  const names = (container?.portMappings ?? portDefinitions ?? []).flatMap(({ name }) => name ?? []);
  const count = readinessChecks.length;
  yield* when(count > 1, "/readinessChecks/size", `got ${count}, expected 1 or less`);
  yield* within(
    "/readinessChecks",
    each(readinessChecks, function* ({ intervalSeconds = 30, portName = "http-api", timeoutSeconds = 10 }) {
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
    }),
  );
}

function* strategyFaults({
  instances = 1,
  labels,
  residency,
  unreachableStrategy,
  upgradeStrategy,
}: App): Faults {
  const isSingle = labels?.MARATHON_SINGLE_INSTANCE_APP === "true";
  const { maximumOverCapacity: over = 0, minimumHealthCapacity: healthy = 0 } = upgradeStrategy ?? {};
  yield* when(isSingle && instances > 1, "", "Single instance app may only have one instance");
  yield* when(
    isSingle && healthy !== 0,
    "/upgradeStrategy/minimumHealthCapacity",
    `got ${decimal(healthy)}, expected 0.0`,
  );
  yield* when(
    (isSingle || residency !== undefined) && over !== 0,
    "/upgradeStrategy/maximumOverCapacity",
    `got ${decimal(over)}, expected 0.0`,
  );
  yield* when(
    residency !== undefined && unreachableStrategy !== undefined && unreachableStrategy !== "disabled",
    "",
    "unreachableStrategy must be disabled for resident tasks",
  );
}

const operators = ["UNIQUE", "CLUSTER", "GROUP_BY", "LIKE", "UNLIKE", "MAX_PER", "IS"] as const;

function* appConstraintFaults(constraint: AppConstraint): Faults {
  const [fieldName = "", given = "", value] = constraint;
  const operator = operators.find((name) => name === given.toUpperCase());
  const path = "/constraints";
  if (constraint.length < 2 || constraint.length > 3) {
    yield { path, error: "Each constraint must have either 2 or 3 fields" };
  } else if (fieldName === "") {
    yield { path, error: "illegal constraint specification" };
  } else if (operator === undefined) {
    const known = "UNIQUE, CLUSTER, GROUP_BY, LIKE, MAX_PER, UNLIKE or IS";
    yield { path, error: `operator must be one of the following ${known}` };
  } else {
    const whole: Constraint = { fieldName, operator, ...(value === undefined ? {} : { value }) };
    const error = constraintFault(whole);
    if (error !== undefined) yield { path, error };
  }
}

/** Validates an app after all defaults are applied. */
export function* finishedFaults(app: App, isResident: boolean, roles: Roles): Faults {
  const { check, container, role = roles.default, unreachableStrategy } = app;
  const port = check?.http ?? check?.tcp;
  if (isResident) yield* residentRoleFaults("app", role, roles);
  yield* when(
    container?.type === "DOCKER" && container.linuxInfo !== undefined,
    "/container/linuxInfo",
    "must be empty",
  );
  yield* within("/container/linuxInfo", linuxFaults(container?.linuxInfo));
  yield* when(
    check !== undefined && container?.type === "DOCKER",
    "",
    "AppDefinition must not use 'checks' if using docker",
  );
  yield* when(
    port !== undefined && !hasPort(port, portsOf(app)),
    "/check",
    "check port index must address an element of the ports array or container port mappings.",
  );
  yield* unreachableFaults("/unreachableStrategy", unreachableStrategy);
}

/** Returns the error message for a malformed check or health check. Marathon responds to these with HTTP 500. */
export function impossibleCheck({ check, healthChecks = [] }: App): string | undefined {
  const kinds = [check?.http, check?.tcp, check?.exec].filter((kind) => kind !== undefined).length;
  const problem = healthChecks.map(impossibleHealthCheck).find((each) => each !== undefined);
  if (problem !== undefined) return problem;
  return check === undefined || kinds === 1
    ? undefined
    : "illegal RAML Check: expected one of http, tcp or exec checks";
}

function impossibleHealthCheck(check: AppHealthCheck): string | undefined {
  const { command, path, port, protocol = "HTTP" } = check;
  if (command === undefined) {
    return protocol === "COMMAND" ? "illegal protocol COMMAND for non-command health check" : undefined;
  }
  if (path !== undefined || port !== undefined) {
    return `Invalid combination of HealthCheck parameters in ${inWordsOfScala(check)}`;
  }
  return protocol === "COMMAND" ? undefined : `illegal protocol ${protocol} specified with command`;
}

/** Formats the check like Scala's `toString`, as Marathon's error message does. */
function inWordsOfScala(check: AppHealthCheck): string {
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
