// Cross-field validation of pods.

import { validateConfigs, validateConfigTotals } from "../../../shared/definitions/config-files.ts";
import { validateNamedVolumes } from "../../../shared/definitions/named-volumes.ts";
import { absolutePath, ROOT } from "../../../shared/definitions/paths.ts";
import { each, formatDouble, type Violations, when, within } from "../../../shared/definitions/violations.ts";
import { hasEveryAgentLabel } from "../../core/settings/labels.ts";
import { configsOfContainer } from "../pod-configs.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { Endpoint, HealthCheck, Pod, PodContainer, PodVolume, VolumeMount } from "../types.ts";
import { validateAutoscaling } from "./autoscaling.ts";
import {
  constraintError,
  hasDuplicates,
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
import { validateRestartPolicy } from "./restart-policy.ts";
import type { Roles } from "./roles.ts";
import { validateDisk } from "./volumes.ts";

export function hasPersistentVolume({ volumes = [] }: Pod): boolean {
  return volumes.some((volume) => "persistent" in volume);
}

/** Validates a pod as it was submitted. */
export function* validatePod(pod: Pod, settings: DefinitionSettings): Violations {
  const { containers, networks, scaling, scheduling, secrets = {} } = pod;
  const id = absolutePath(pod.id);
  yield* within("/id", validateId(id));
  yield* when(id === ROOT, "/id", "Path must contain at least one path element");
  yield* when(pod.user === "", "/user", "must not be empty");
  yield* within("/environment", validateEnvironment(pod.environment, secrets, settings));
  yield* within("/volumes", validateVolumes(pod, settings));
  yield* within(
    "/configs",
    validateConfigTotals([pod, ...containers].flatMap(({ configs }) => configs ?? [])),
  );
  yield* each("/containers", containers, (container) => validateContainer(container, pod, settings));
  yield* when(
    hasDuplicates(containers.map(({ name }) => name)),
    "/containers",
    "container names must be unique",
  );
  if (Object.keys(secrets).length > 0) yield* validateSecrets(settings);
  yield* within("/networks", validateNetworks(networks, settings));
  yield* validateRestartPolicy(pod);
  yield* validateAutoscaling(
    pod,
    containers.reduce((sum, { resources }) => sum + resources.mem, 0),
  );
  const instances = scaling?.instances ?? 1;
  yield* when(instances < 0, "/scaling/instances", `got ${instances}, expected 0 or more`);
  yield* each(
    "/scheduling/placement/constraints",
    scheduling?.placement?.constraints,
    function* (constraint) {
      const error = constraintError(constraint);
      if (error !== undefined) yield { path: "", error };
    },
  );
  yield* validateUniqueEndpoints(containers.flatMap(({ endpoints }) => endpoints ?? []));
  yield* validateResidency(pod);
  yield* when(
    pod.linuxInfo?.seccomp !== undefined,
    "/linuxInfo/seccomp",
    "Seccomp configuration on executor level is not supported",
  );
  const ipc = pod.linuxInfo?.ipcInfo;
  yield* within("/linuxInfo", validateLinuxInfo(ipc === undefined ? {} : { ipcInfo: ipc }));
}

function* validateSecrets(settings: DefinitionSettings): Violations {
  yield* when(!settings.features.has("secrets"), "/secrets", "must be empty");
  yield* requireFeature("secrets", "/secrets", settings);
}

function* validateVolumes(
  { containers, secrets = {}, volumes = [] }: Pod,
  settings: DefinitionSettings,
): Violations {
  const used = new Set(containers.flatMap(({ volumeMounts = [] }) => volumeMounts.map(({ name }) => name)));
  yield* each("", volumes, function* (volume: PodVolume) {
    yield* when(!used.has(volume.name), "", "volume must be referenced by at least one container");
    if ("persistent" in volume) yield* within("/persistent", validateDisk(volume.persistent));
    if (!("secret" in volume)) return;
    yield* requireFeature("secrets", "", settings);
    yield* when(
      !Object.hasOwn(secrets, volume.secret),
      "/secret",
      "volume.secret must refer to an existing secret",
    );
  });
  yield* when(hasDuplicates(volumes.map(({ name }) => name)), "", "volume names must be unique");
}

function* validateContainer(container: PodContainer, pod: Pod, settings: DefinitionSettings): Violations {
  const { endpoints = [], resourceLimits, resources, image, volumeMounts = [] } = container;
  const isOnEveryAgent = hasEveryAgentLabel(pod.labels ?? {});
  yield* within(
    "/volumes",
    validateNamedVolumes(absolutePath(pod.id), container, { hasImage: image !== undefined, isOnEveryAgent }),
  );
  const volumePaths = [
    ...volumeMounts.map(({ mountPath }) => mountPath),
    ...(container.volumes ?? []).map(({ containerPath }) => containerPath),
  ];
  yield* within(
    "/configs",
    validateConfigs(configsOfContainer(pod, container), { hasImage: image !== undefined, volumePaths }),
  );
  yield* within("/resourceLimits", validateResourceLimits(resourceLimits, resources.cpus, resources.mem));
  yield* when(
    pod.legacySharedCgroups === true && resourceLimits !== undefined,
    "/resourceLimits",
    "resourceLimits cannot be defined if legacySharedCgroups is enabled",
  );
  yield* each("/endpoints", endpoints, (endpoint) => validateEndpoint(endpoint, pod));
  if (image?.pullConfig !== undefined)
    yield* validatePullSecret("/image/pullConfig", image.pullConfig.secret, pod.secrets ?? {}, settings);
  yield* within("/environment", validateEnvironment(container.environment, pod.secrets, settings));
  if (container.healthCheck !== undefined) {
    yield* within("/healthCheck", validateHealthCheck(container.healthCheck, endpoints));
  }
  yield* each("/volumeMounts", container.volumeMounts, (mount) => validateMount(mount, pod));
  yield* within("/linuxInfo", validateLinuxInfo(container.linuxInfo));
}

function* validateMount({ name }: VolumeMount, { volumes = [] }: Pod): Violations {
  const isKnown = volumes.some((volume) => volume.name === name);
  yield* when(!isKnown, "/name", "Referenced Volume in VolumeMount should exist");
}

function* validateEndpoint(endpoint: Endpoint, { networks = [] }: Pod): Violations {
  const { containerPort, hostPort, networkNames = [], protocol = [] } = endpoint;
  const names = networks.flatMap(({ name }) => name ?? []);
  const containerNetworks = networks.filter(({ mode }) => mode === "container").length;
  const isOnHost = networks.some(({ mode }) => mode === "host");
  yield* each("/networkNames", networkNames, (name) =>
    when(!names.includes(name), "", `is not one of (${names.join(",")})`),
  );
  yield* when(
    isOnHost && containerPort !== undefined,
    "/containerPort",
    "is not allowed when using host-mode networking",
  );
  yield* when(
    containerNetworks > 0 && containerPort === undefined,
    "/containerPort",
    "is required when using container-mode networking",
  );
  yield* when(
    hasDuplicates(protocol),
    "/protocol",
    "Duplicate protocols within the same endpoint are not allowed",
  );
  yield* when(
    containerNetworks > 1 && hostPort !== undefined && networkNames.length !== 1,
    "",
    "networkNames must be a single item list when hostPort is specified and more than 1 container network is defined",
  );
}

function* validateUniqueEndpoints(endpoints: readonly Endpoint[]): Violations {
  const fixedPort = (port: number | undefined) => (port === undefined || port === 0 ? [] : [port]);
  const names = endpoints.map(({ name }) => name);
  const containerPorts = endpoints.flatMap(({ containerPort }) => fixedPort(containerPort));
  const hostPorts = endpoints.flatMap(({ hostPort }) => fixedPort(hostPort));
  yield* when(hasDuplicates(names), "", "endpoint names nust be unique across all containers");
  yield* when(hasDuplicates(containerPorts), "", "container ports must be unique across all containers");
  yield* when(hasDuplicates(hostPorts), "", "host ports must be unique across all containers");
}

function* validateHealthCheck(check: HealthCheck, endpoints: readonly Endpoint[]): Violations {
  const { exec, http, intervalSeconds = 60, tcp, timeoutSeconds = 20 } = check;
  const kinds = [http, tcp, exec].filter((kind) => kind !== undefined).length;
  yield* when(
    timeoutSeconds >= intervalSeconds,
    "/timeoutSeconds",
    `got ${timeoutSeconds}, expected less than ${intervalSeconds}`,
  );
  yield* when(kinds !== 1, "", "Only one of http, tcp, or command may be specified");
  for (const [kind, endpointName] of [
    ["http", http?.endpoint],
    ["tcp", tcp?.endpoint],
  ] as const) {
    const isKnown = endpointName === undefined || endpoints.some(({ name }) => name === endpointName);
    yield* when(!isKnown, `/${kind}/endpoint`, "contained in the container endpoints");
  }
}

function* validateResidency(pod: Pod): Violations {
  if (!hasPersistentVolume(pod)) return;
  const { unreachableStrategy, upgrade } = pod.scheduling ?? {};
  const overCapacity = upgrade?.maximumOverCapacity ?? 0;
  yield* when(
    overCapacity !== 0,
    "/upgrade/maximumOverCapacity",
    `got ${formatDouble(overCapacity)}, expected 0.0`,
  );
  yield* when(
    unreachableStrategy !== undefined && unreachableStrategy !== "disabled",
    "",
    "unreachableStrategy must be disabled for pods with persistent volumes",
  );
}

/** Validates a pod after all defaults are applied. */
export function* validateNormalizedPod(pod: Pod, roles: Roles): Violations {
  const { role = roles.default, scheduling } = pod;
  const isResident = hasPersistentVolume(pod);
  yield* validateRole(role, roles);
  if (isResident) yield* validateResidentRole("pod", role, roles);
  yield* within(
    "/acceptedResourceRoles",
    validateAcceptedRoles("pod", scheduling?.placement?.acceptedResourceRoles, isResident, role),
  );
  yield* validateUnreachableStrategy("/scheduling/unreachableStrategy", scheduling?.unreachableStrategy);
}
