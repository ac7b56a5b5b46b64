// The schemas of the services' records.

import { kill, skips } from "../../runtime/records/causes.ts";
import { type RecordTypes, recordType } from "../../runtime/records/codec.ts";
import {
  anyObject,
  boolean,
  code,
  constant,
  definition,
  dictionary,
  flag,
  list,
  nullable,
  number,
  record,
  string,
  stringMap,
  strings,
  variants,
} from "../../runtime/records/schemas.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type { Place } from "../../shared/placement/place.ts";
import type { JobPart, Release } from "../core/applications/model.ts";
import { storedAppSchema } from "../definitions/schema/app.ts";
import { autoscaling } from "../definitions/schema/common.ts";
import { storedPodSchema } from "../definitions/schema/pod.ts";
import type {
  Autoscaler,
  Delay,
  Deployment,
  DeploymentAction,
  DeploymentRecord,
  Group,
  Health,
  ImagePolicy,
  Instance,
  InstanceTask,
  Member,
  RunSpec,
  Skips,
  TaskFailure,
} from "../model.ts";

/** The version of each app or pod, or null if it does not exist. The definitions are stored under their own keys. */
export type Versions = Readonly<Record<PathId, string | null>>;

export type StoredDeployment = Omit<Deployment, "before" | "after"> & {
  readonly before: Versions;
  readonly after: Versions;
};

const app = definition(storedAppSchema, [
  "backoffFactor",
  "backoffSeconds",
  "cpus",
  "disk",
  "executor",
  "gpus",
  "instances",
  "killSelection",
  "labels",
  "maxLaunchDelaySeconds",
  "mem",
  "networks",
  "requirePorts",
  "role",
  "unreachableStrategy",
  "upgradeStrategy",
  "version",
  "versionInfo",
]);
const pod = definition(storedPodSchema, ["executorResources", "role", "scaling", "scheduling", "version"]);

const versionFields = {
  deletedAt: string,
  removedSince: string,
  wasHealthy: flag,
  isRolledBack: flag,
  keptCrashing: flag,
  lastDeployment: record<DeploymentRecord>(
    { id: string, outcome: code() },
    { reason: string, nextVersion: string },
  ),
  releaseTaskId: string,
  dataHost: string,
  imagePolicy: record<ImagePolicy>(
    {},
    { hasImageDefaults: flag, pulls: flag, digests: stringMap, fallbacks: stringMap },
  ),
  secretVersions: dictionary(number),
  createdBy: string,
};

const spec = variants<RunSpec>({
  app: record({ definition: app }, versionFields),
  pod: record({ definition: pod }, { ...versionFields, lastConfigChangeAt: string }),
});

const place = record<Place>(
  {
    agentId: string,
    host: string,
    attributes: list(record({ name: string, text: string }, {})),
    volumes: list(record({ persistenceId: string, containerPath: string }, {})),
  },
  { address: string, region: string, zone: string, isDraining: flag },
);

const health = record<Health>(
  { isHealthy: boolean, consecutiveFailures: number },
  {
    firstSuccess: number,
    lastSuccess: number,
    lastFailure: number,
    lastFailureCause: string,
    isUnconfirmed: flag,
  },
);

const task = record<InstanceTask>(
  {
    id: string,
    hostPorts: list(number),
    ipAddresses: list(record({ ipAddress: string, protocol: constant("IPv4", "IPv6") }, {})),
  },
  {
    state: string,
    message: string,
    stagedAt: number,
    startedAt: number,
    containerId: string,
    health,
    hasImageCheck: flag,
    checks: list(nullable(health)),
    isReady: boolean,
    isVersionLost: flag,
    kill,
    cause: code(),
    killCause: code(),
    exitCode: number,
    peakMemoryBytes: number,
  },
);

const instance = record<Instance>(
  {
    id: string,
    specId: string,
    specVersion: string,
    incarnation: number,
    condition: constant(
      "Scheduled",
      "Provisioned",
      "Staging",
      "Starting",
      "Running",
      "Killing",
      "Unreachable",
      "UnreachableInactive",
      "Finished",
      "Failed",
      "Killed",
      "Error",
      "Dropped",
      "Gone",
      "Unknown",
    ),
    goal: constant("Running", "Stopped", "Decommissioned"),
    since: number,
    tasks: dictionary(task),
  },
  {
    skewMs: number,
    idBase: number,
    member: record<Member>(
      { number, state: constant("new", "added", "replacing", "replaced", "existing") },
      { readyIncarnation: number },
    ),
    volumeRole: string,
    firstLaunchedAt: number,
    isReplaced: flag,
    isMoving: flag,
    notice: record({ since: number, killAtMs: number }, {}),
    outcome: constant("complete", "failed", "restarting"),
    restarts: record({ version: string, count: number }, { times: list(number) }),
    place,
  },
);

const action = record<DeploymentAction>(
  {
    action: constant(
      "StartApplication",
      "StopApplication",
      "ScaleApplication",
      "RestartApplication",
      "StartPod",
      "StopPod",
      "ScalePod",
      "RestartPod",
    ),
    specId: string,
  },
  {},
);

const versions = dictionary(nullable(string));
const deployment = record<StoredDeployment>(
  {
    id: string,
    version: string,
    steps: list(list(action)),
    step: number,
    startedAt: number,
    before: versions,
    after: versions,
  },
  {
    skewMs: number,
    held: dictionary(record({ isRefused: boolean, reason: string }, {})),
    canaries: dictionary(record({ stableVersion: string }, { healthySince: number })),
    pausedAt: number,
    stoppingAt: number,
    pausedMs: number,
    ended: dictionary(number),
    releases: stringMap,
    watchesNew: flag,
  },
);

const release = record<Release>(
  {
    application: string,
    number,
    kind: constant("apply", "snapshot", "rollback", "removal"),
    version: string,
    services: stringMap,
    before: versions,
    jobs: list(
      record<JobPart>(
        { id: string, definition: anyObject, volumes: strings },
        { secretVersions: dictionary(number), role: constant("created", "kept") },
      ),
    ),
    removedJobs: strings,
  },
  {
    restores: number,
    copyOf: string,
    createdBy: string,
    deployment: record({ deploymentId: string, version: string }, {}),
    isServed: flag,
    outcome: code(),
    reason: string,
    expiry: record({ afterSeconds: number, at: number, sinceMs: number }, { skewMs: number }),
    volumes: record({ names: strings }, { sinceMs: number }),
  },
);

const autoscaler = record<Autoscaler>(
  {
    policy: autoscaling,
    version: string,
    lower: list(record({ count: number, since: number }, {})),
    decisions: list(record({ at: number, from: number, to: number, reason: string }, {})),
  },
  { status: string },
);

type StoredFailure = TaskFailure & { readonly neverStarted?: true };
const failure = record<StoredFailure>(
  {
    taskId: string,
    agentId: string,
    host: string,
    state: string,
    message: string,
    specVersion: string,
    at: number,
  },
  {
    skewMs: number,
    cause: code(),
    killCause: code(),
    exitCode: number,
    peakMemoryBytes: number,
    launchFailure: code(),
    neverStarted: flag,
    agentName: string,
    crashes: number,
    oomKills: number,
  },
);

export const SERVICES_RECORDS: RecordTypes<{
  framework: string;
  group: Group;
  spec: RunSpec;
  wanted: string;
  instance: Instance;
  expunged: Instance;
  deployment: StoredDeployment;
  release: Release;
  autoscaler: Autoscaler;
  delay: Delay;
  failure: StoredFailure;
  skips: Skips;
}> = {
  framework: recordType(string),
  group: recordType(record({ id: string, dependencies: strings, version: string }, { enforceRole: boolean })),
  spec: recordType(spec),
  wanted: recordType(string),
  instance: recordType(instance),
  expunged: recordType(instance),
  deployment: recordType(deployment),
  release: recordType(release),
  autoscaler: recordType(autoscaler),
  delay: recordType(record({ specVersion: string, ms: number, until: number }, { skewMs: number })),
  failure: recordType(failure),
  skips: recordType(record({ skips }, {})),
};
