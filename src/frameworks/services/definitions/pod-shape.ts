// The schema of pods.
import {
  dictionary,
  type Fields,
  flag,
  isObject,
  list,
  moment,
  object,
  oneOf,
  optional,
  type Reader,
  real,
  required,
  text,
  union,
  unlessEmpty,
  whole,
  withDefault,
} from "./reader.ts";
import {
  anyPort,
  artifact,
  command,
  commandCheck,
  count,
  environmentValue,
  executorResources,
  httpScheme,
  killSelection,
  labels,
  linuxInfo,
  name,
  network,
  path,
  pathId,
  persistentVolume,
  port,
  pullConfig,
  resourceLimits,
  secrets,
  someText,
  unreachableStrategy,
} from "./shapes.ts";
import type {
  Check,
  Constraint,
  Endpoint,
  HealthCheck,
  HttpCheck,
  Image,
  Lifecycle,
  MesosExec,
  Pod,
  PodContainer,
  PodDefinition,
  PodEphemeralVolume,
  PodHostVolume,
  PodPersistentVolume,
  PodPlacementPolicy,
  PodScalingPolicy,
  PodSchedulingBackoffStrategy,
  PodSchedulingPolicy,
  PodSecretVolume,
  PodUpgradeStrategy,
  PodVolume,
  Resources,
  TcpCheck,
  VolumeMount,
} from "./types.ts";

const environment = dictionary(environmentValue, /^[a-zA-Z_][a-zA-Z0-9_]{0,253}$/);

const volume: Reader<PodVolume> = union(
  object<PodPersistentVolume>({ name: required(someText), persistent: required(persistentVolume) }),
  object<PodSecretVolume>({ name: required(someText), secret: required(someText) }),
  object<PodHostVolume>({ name: required(name), host: required(text()) }),
  object<PodEphemeralVolume>({ name: required(name) }),
);

const endpoint = object<Endpoint>({
  name: required(name),
  containerPort: optional(port),
  hostPort: optional(anyPort),
  protocol: unlessEmpty(list(text(), { min: 1 })),
  labels: unlessEmpty(labels),
  networkNames: unlessEmpty(list(text())),
});

const resources = object<Resources>({
  cpus: withDefault(real({ min: 0.001 }), 1),
  mem: withDefault(real({ min: 0.001 }), 128),
  disk: withDefault(real({ min: 0 }), 0),
  gpus: withDefault(count, 0),
});

const checks = {
  http: optional(
    object<HttpCheck>({
      endpoint: required(name),
      path: optional(path),
      scheme: withDefault(httpScheme, "HTTP"),
    }),
  ),
  tcp: optional(object<TcpCheck>({ endpoint: required(name) })),
  exec: optional(commandCheck),
  intervalSeconds: withDefault(count, 60),
  timeoutSeconds: withDefault(count, 20),
  delaySeconds: withDefault(count, 15),
};

const image = object<Image>({
  kind: required(oneOf("DOCKER")),
  id: required(path),
  pullConfig: optional(pullConfig),
  forcePull: optional(flag),
  labels: unlessEmpty(labels),
});

const container = object<PodContainer>({
  name: required(name),
  exec: optional(
    object<MesosExec>({ command: required(command), overrideEntrypoint: optional(flag) }, { plain: true }),
  ),
  resources: required(resources),
  resourceLimits: optional(resourceLimits),
  endpoints: unlessEmpty(list(endpoint)),
  linuxInfo: optional(linuxInfo),
  image: optional(image),
  environment: unlessEmpty(environment),
  user: optional(text()),
  healthCheck: optional(
    object<HealthCheck>({
      ...checks,
      gracePeriodSeconds: withDefault(count, 300),
      maxConsecutiveFailures: withDefault(count, 3),
    }),
  ),
  check: optional(object<Check>(checks)),
  volumeMounts: unlessEmpty(
    list(
      object<VolumeMount>({
        name: required(name),
        mountPath: required(path),
        readOnly: withDefault(flag, false),
      }),
    ),
  ),
  artifacts: unlessEmpty(list(artifact)),
  labels: unlessEmpty(labels),
  lifecycle: optional(object<Lifecycle>({ killGracePeriodSeconds: optional(real({ min: 0 })) })),
  tty: optional(flag),
});

const fixedScaling = object<PodScalingPolicy>({
  kind: required(oneOf("fixed")),
  instances: withDefault(whole(), 1),
});
/** An unknown `kind` is reported at the policy's path, as in Marathon. */
const scaling: Reader<PodScalingPolicy> = {
  read(json, at, notes) {
    if (isObject(json) && json.kind === "fixed") return fixedScaling.read(json, at, notes);
    notes.faults.push({ path: at, error: "error.expected.jsstring" });
    return undefined;
  },
};

const constraint = object<Constraint>(
  {
    fieldName: required(text()),
    operator: required(oneOf("UNIQUE", "CLUSTER", "GROUP_BY", "LIKE", "UNLIKE", "MAX_PER", "IS")),
    value: optional(text()),
  },
  { plain: true },
);

const share = real({ min: 0, max: 1 });
const positive = real({ min: 0 });

const backoff = object<PodSchedulingBackoffStrategy>({
  backoff: withDefault(positive, 1),
  backoffFactor: withDefault(positive, 1.15),
  maxLaunchDelay: withDefault(positive, 300),
});
const upgrade = object<PodUpgradeStrategy>({
  minimumHealthCapacity: withDefault(share, 1),
  maximumOverCapacity: withDefault(share, 1),
});
const placement = object<PodPlacementPolicy>({
  constraints: unlessEmpty(list(constraint, { unique: true })),
  acceptedResourceRoles: unlessEmpty(list(text())),
});

const fields: Fields<Pod> = {
  id: required(pathId),
  labels: unlessEmpty(labels),
  version: optional(moment),
  user: optional(text()),
  environment: unlessEmpty(environment),
  containers: required(list(container, { min: 1 })),
  secrets: unlessEmpty(secrets),
  volumes: unlessEmpty(list(volume)),
  networks: unlessEmpty(list(network)),
  scaling: optional(scaling),
  scheduling: optional(
    object<PodSchedulingPolicy>(
      {
        backoff: optional(backoff),
        upgrade: optional(upgrade),
        placement: optional(placement),
        killSelection: optional(killSelection),
        unreachableStrategy: optional(unreachableStrategy),
      },
      { plain: true },
    ),
  ),
  executorResources: optional(executorResources),
  role: optional(someText),
  linuxInfo: optional(linuxInfo),
  legacySharedCgroups: optional(flag),
};

export const wholePod = object<Pod>(fields);
/** A stored pod, in which all defaults are filled in. */
export const keptPod: Reader<PodDefinition> = object<PodDefinition>(fields);
