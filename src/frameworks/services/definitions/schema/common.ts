// Schemas shared by apps and pods, with each field's limits and default. Fields are listed in output order.

import { isObject } from "../../../../kernel/is-object.ts";
import {
  bool,
  double,
  integer,
  list,
  object,
  omitIfEmpty,
  oneOf,
  optional,
  required,
  type Schema,
  text,
  union,
  withDefault,
} from "../../../shared/definitions/combinators.ts";
import { labels, megabytes, nonEmptyText } from "../../../shared/definitions/fields.ts";
import { dnsLabel, isValidPath } from "../../../shared/definitions/paths.ts";
import type {
  Artifact,
  DockerPullConfig,
  IPCInfo,
  LinuxInfo,
  Network,
  PersistentVolumeInfo,
  Seccomp,
} from "../../../shared/definitions/types.ts";
import { STABILIZATION_SECONDS_DEFAULT, STABILIZATION_SECONDS_MAX } from "../../core/limits.ts";
import type {
  ArgvCommand,
  Autoscaling,
  CommandCheck,
  ExecutorResources,
  MesosCommand,
  ResourceLimit,
  ResourceLimits,
  ShellCommand,
  UnreachableEnabled,
  UnreachableStrategy,
} from "../types.ts";

const networkLabel = /^[a-z0-9]([-a-z0-9_]*[a-z0-9])?$/;

export const name = text({ minLength: 1, maxLength: 63, matches: (value) => dnsLabel.test(value) });
/** Like `name`, but with no length limit. */
export const legacyName = text({ minLength: 1, matches: (value) => dnsLabel.test(value) });
export const pathId = text({ minLength: 1, matches: isValidPath });
export const path = text({ minLength: 1, maxLength: 1024 });

export const port = integer({ min: 1, max: 65_535 });
export const anyPort = integer({ min: 0, max: 65_535 });
export const count = integer({ min: 0 });
export const httpScheme = oneOf("HTTP", "HTTPS");
export const networkProtocol = oneOf("tcp", "udp", "udp,tcp");

export const artifact = object<Artifact>({
  uri: required(path),
  extract: withDefault(bool, true),
  executable: withDefault(bool, false),
  cache: withDefault(bool, false),
  destPath: optional(path),
});

export const network = object<Network>({
  name: optional(text({ minLength: 1, maxLength: 63, matches: (value) => networkLabel.test(value) })),
  mode: withDefault(oneOf("container", "container/bridge", "host"), "container"),
  labels: omitIfEmpty(labels),
});

export const command: Schema<MesosCommand> = union(
  object<ShellCommand>({ shell: required(nonEmptyText) }),
  object<ArgvCommand>({ argv: required(list(text(), { min: 1 })) }),
);
export const commandCheck = object<CommandCheck>({ command: required(command) }, { terseErrors: true });

export const executorResources = object<ExecutorResources>({
  cpus: withDefault(double({ min: 0.1 }), 0.1),
  mem: withDefault(megabytes(double({ min: 32 })), 32),
  disk: withDefault(megabytes(double({ min: 10 })), 10),
});

const limit: Schema<ResourceLimit> = {
  read: (json, at, issues) =>
    (typeof json === "string" ? oneOf("unlimited") : double()).read(json, at, issues),
};
const memoryLimit: Schema<ResourceLimit> = {
  read: (json, at, issues) =>
    (typeof json === "string" && /^\s*\d/.test(json) ? megabytes(double()) : limit).read(json, at, issues),
};
export const resourceLimits = object<ResourceLimits>(
  { cpus: optional(limit), mem: optional(memoryLimit) },
  { terseErrors: true },
);

export const linuxInfo = object<LinuxInfo>(
  {
    seccomp: optional(
      object<Seccomp>({ profileName: optional(text()), unconfined: withDefault(bool, false) }),
    ),
    ipcInfo: optional(
      object<IPCInfo>(
        {
          mode: withDefault(oneOf("PRIVATE", "SHARE_PARENT"), "PRIVATE"),
          shmSize: optional(megabytes(integer())),
        },
        { terseErrors: true },
      ),
    ),
  },
  { terseErrors: true },
);

export const pullConfig = object<DockerPullConfig>({ secret: required(nonEmptyText) });

const unreachableTimes = object<UnreachableEnabled>({
  inactiveAfterSeconds: withDefault(integer({ min: 0, long: true }), 0),
  expungeAfterSeconds: withDefault(integer({ min: 0, long: true }), 0),
});
/** Any string disables the strategy, even `"on"`. */
export const unreachableStrategy: Schema<UnreachableStrategy> = {
  read(json, at, issues) {
    if (typeof json === "string") return "disabled";
    const times = unreachableTimes.read(json, at, issues);
    if (times === undefined || !isObject(json) || json.expungeAfterSeconds !== undefined) return times;
    // An instance cannot be expunged before it is inactive.
    return { ...times, expungeAfterSeconds: times.inactiveAfterSeconds ?? 0 };
  },
};

export const killSelection = oneOf("YOUNGEST_FIRST", "OLDEST_FIRST");

export const persistentVolume = object<PersistentVolumeInfo>({
  type: optional(oneOf("root", "path", "mount")),
  size: required(megabytes(integer({ min: 0, long: true }))),
  maxSize: optional(megabytes(integer({ min: 0, long: true }))),
  profileName: optional(text()),
  constraints: withDefault(list(list(text()), { unique: true }), []),
});

export const autoscaling = object<Autoscaling>({
  minInstances: withDefault(integer({ min: 1 }), 1),
  maxInstances: required(integer({ min: 1 })),
  targetCpuPercent: optional(integer({ min: 1 })),
  targetMemPercent: optional(integer({ min: 1 })),
  stabilizationWindowSeconds: withDefault(
    integer({ min: 0, max: STABILIZATION_SECONDS_MAX }),
    STABILIZATION_SECONDS_DEFAULT,
  ),
});
