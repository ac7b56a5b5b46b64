// Cross-field validation of pods.
import {
  acceptedRoleFaults,
  constraintFault,
  decimal,
  each,
  environmentFaults,
  type Faults,
  hasTwins,
  idFaults,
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
import { absolutePath, ROOT } from "./paths.ts";
import type { Roles } from "./roles.ts";
import type { DefinitionSettings } from "./settings.ts";
import type { Endpoint, HealthCheck, Image, Pod, PodContainer, PodVolume, VolumeMount } from "./types.ts";
import { diskFaults } from "./volume-rules.ts";

export function hasPersistentVolume({ volumes = [] }: Pod): boolean {
  return volumes.some((volume) => "persistent" in volume);
}

/** Validates a pod as it was submitted. */
export function* podFaults(pod: Pod, settings: DefinitionSettings): Faults {
  const { containers, networks, scaling, scheduling, secrets = {} } = pod;
  const id = absolutePath(pod.id);
  yield* within("/id", idFaults(id));
  yield* when(id === ROOT, "/id", "Path must contain at least one path element");
  yield* when(pod.user === "", "/user", "must not be empty");
  yield* within("/environment", environmentFaults(pod.environment, secrets, settings));
  yield* within("/volumes", volumeFaults(pod, settings));
  yield* within(
    "/containers",
    each(containers, (container) => containerFaults(container, pod, settings)),
  );
  yield* when(hasTwins(containers.map(({ name }) => name)), "/containers", "container names must be unique");
  if (Object.keys(secrets).length > 0) yield* secretFaults(settings);
  yield* within("/networks", networkFaults(networks, settings));
  const instances = scaling?.instances ?? 1;
  yield* when(instances < 0, "/scaling/instances", `got ${instances}, expected 0 or more`);
  yield* within(
    "/scheduling/placement/constraints",
    each(scheduling?.placement?.constraints, function* (constraint) {
      const error = constraintFault(constraint);
      if (error !== undefined) yield { path: "", error };
    }),
  );
  yield* endpointsTogether(containers.flatMap(({ endpoints }) => endpoints ?? []));
  yield* residentFaults(pod);
  yield* when(
    pod.linuxInfo?.seccomp !== undefined,
    "/linuxInfo/seccomp",
    "Seccomp configuration on executor level is not supported",
  );
  const ipc = pod.linuxInfo?.ipcInfo;
  yield* within("/linuxInfo", linuxFaults(ipc === undefined ? {} : { ipcInfo: ipc }));
}

function* secretFaults(settings: DefinitionSettings): Faults {
  yield* when(!settings.features.has("secrets"), "/secrets", "must be empty");
  yield* needsFeature("secrets", "/secrets", settings);
}

function* volumeFaults(
  { containers, secrets = {}, volumes = [] }: Pod,
  settings: DefinitionSettings,
): Faults {
  const used = new Set(containers.flatMap(({ volumeMounts = [] }) => volumeMounts.map(({ name }) => name)));
  yield* each(volumes, function* (volume: PodVolume) {
    yield* when(!used.has(volume.name), "", "volume must be referenced by at least one container");
    if ("persistent" in volume) yield* within("/persistent", diskFaults(volume.persistent));
    if (!("secret" in volume)) return;
    yield* needsFeature("secrets", "", settings);
    yield* when(
      !Object.hasOwn(secrets, volume.secret),
      "/secret",
      "volume.secret must refer to an existing secret",
    );
  });
  yield* when(hasTwins(volumes.map(({ name }) => name)), "", "volume names must be unique");
}

function* containerFaults(container: PodContainer, pod: Pod, settings: DefinitionSettings): Faults {
  const { endpoints = [], resourceLimits, resources } = container;
  yield* within("/resourceLimits", limitFaults(resourceLimits, resources.cpus, resources.mem));
  yield* when(
    pod.legacySharedCgroups === true && resourceLimits !== undefined,
    "/resourceLimits",
    "resourceLimits cannot be defined if legacySharedCgroups is enabled",
  );
  yield* within(
    "/endpoints",
    each(endpoints, (endpoint) => endpointFaults(endpoint, pod)),
  );
  if (container.image !== undefined) yield* within("/image", imageFaults(container.image, pod, settings));
  yield* within("/environment", environmentFaults(container.environment, pod.secrets, settings));
  if (container.healthCheck !== undefined) {
    yield* within("/healthCheck", healthFaults(container.healthCheck, endpoints));
  }
  yield* within(
    "/volumeMounts",
    each(container.volumeMounts, (mount) => mountFaults(mount, pod)),
  );
  yield* within("/linuxInfo", linuxFaults(container.linuxInfo));
}

function* mountFaults({ name }: VolumeMount, { volumes = [] }: Pod): Faults {
  const isKnown = volumes.some((volume) => volume.name === name);
  yield* when(!isKnown, "/name", "Referenced Volume in VolumeMount should exist");
}

function* imageFaults({ pullConfig }: Image, { secrets = {} }: Pod, settings: DefinitionSettings): Faults {
  if (pullConfig === undefined) return;
  yield* needsFeature("secrets", "/pullConfig", settings);
  yield* when(
    !Object.hasOwn(secrets, pullConfig.secret),
    "/pullConfig",
    "pullConfig.secret must refer to an existing secret",
  );
}

function* endpointFaults(endpoint: Endpoint, { networks = [] }: Pod): Faults {
  const { containerPort, hostPort, networkNames = [], protocol = [] } = endpoint;
  const names = networks.flatMap(({ name }) => name ?? []);
  const own = networks.filter(({ mode }) => mode === "container").length;
  const isOnHost = networks.some(({ mode }) => mode === "host");
  yield* within(
    "/networkNames",
    each(networkNames, (name) => when(!names.includes(name), "", `is not one of (${names.join(",")})`)),
  );
  yield* when(
    isOnHost && containerPort !== undefined,
    "/containerPort",
    "is not allowed when using host-mode networking",
  );
  yield* when(
    own > 0 && containerPort === undefined,
    "/containerPort",
    "is required when using container-mode networking",
  );
  yield* when(
    hasTwins(protocol),
    "/protocol",
    "Duplicate protocols within the same endpoint are not allowed",
  );
  yield* when(
    own > 1 && hostPort !== undefined && networkNames.length !== 1,
    "",
    "networkNames must be a single item list when hostPort is specified and more than 1 container network is defined",
  );
}

function* endpointsTogether(endpoints: readonly Endpoint[]): Faults {
  const given = (port: number | undefined) => (port === undefined || port === 0 ? [] : [port]);
  const names = endpoints.map(({ name }) => name);
  const inside = endpoints.flatMap(({ containerPort }) => given(containerPort));
  const outside = endpoints.flatMap(({ hostPort }) => given(hostPort));
  yield* when(hasTwins(names), "", "endpoint names nust be unique across all containers");
  yield* when(hasTwins(inside), "", "container ports must be unique across all containers");
  yield* when(hasTwins(outside), "", "host ports must be unique across all containers");
}

function* healthFaults(check: HealthCheck, endpoints: readonly Endpoint[]): Faults {
  const { exec, http, intervalSeconds = 60, tcp, timeoutSeconds = 20 } = check;
  const kinds = [http, tcp, exec].filter((kind) => kind !== undefined).length;
  yield* when(
    timeoutSeconds >= intervalSeconds,
    "/timeoutSeconds",
    `got ${timeoutSeconds}, expected less than ${intervalSeconds}`,
  );
  yield* when(kinds !== 1, "", "Only one of http, tcp, or command may be specified");
  for (const [kind, wanted] of [
    ["http", http?.endpoint],
    ["tcp", tcp?.endpoint],
  ] as const) {
    const isKnown = wanted === undefined || endpoints.some(({ name }) => name === wanted);
    yield* when(!isKnown, `/${kind}/endpoint`, "contained in the container endpoints");
  }
}

function* residentFaults(pod: Pod): Faults {
  if (!hasPersistentVolume(pod)) return;
  const { unreachableStrategy, upgrade } = pod.scheduling ?? {};
  const over = upgrade?.maximumOverCapacity ?? 0;
  yield* when(over !== 0, "/upgrade/maximumOverCapacity", `got ${decimal(over)}, expected 0.0`);
  yield* when(
    unreachableStrategy !== undefined && unreachableStrategy !== "disabled",
    "",
    "unreachableStrategy must be disabled for pods with persistent volumes",
  );
}

/** Validates a pod after all defaults are applied. */
export function* finishedPodFaults(pod: Pod, roles: Roles): Faults {
  const { role = roles.default, scheduling } = pod;
  const isResident = hasPersistentVolume(pod);
  yield* roleFaults(role, roles);
  if (isResident) yield* residentRoleFaults("pod", role, roles);
  yield* within(
    "/acceptedResourceRoles",
    acceptedRoleFaults("pod", scheduling?.placement?.acceptedResourceRoles, isResident, role),
  );
  yield* unreachableFaults("/scheduling/unreachableStrategy", scheduling?.unreachableStrategy);
}
