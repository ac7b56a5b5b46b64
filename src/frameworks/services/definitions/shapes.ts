// Schemas shared by apps and pods, with each field's limits and default. Fields are listed in output order.
import { isPathText, label } from "./paths.ts";
import {
  dictionary,
  flag,
  list,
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
import type {
  ArgvCommand,
  Artifact,
  CommandCheck,
  DockerPullConfig,
  EnvVarSecret,
  EnvVarValueOrSecret,
  ExecutorResources,
  IPCInfo,
  LinuxInfo,
  MesosCommand,
  Network,
  PersistentVolumeInfo,
  ResourceLimit,
  ResourceLimits,
  Seccomp,
  SecretDef,
  ShellCommand,
  UnreachableEnabled,
  UnreachableStrategy,
} from "./types.ts";

const networkLabel = /^[a-z0-9]([-a-z0-9_]*[a-z0-9])?$/;

export const name = text({ minLength: 1, maxLength: 63, matches: (value) => label.test(value) });
/** Like `name`, but with no length limit. */
export const legacyName = text({ minLength: 1, matches: (value) => label.test(value) });
export const pathId = text({ minLength: 1, matches: isPathText });
export const someText = text({ minLength: 1 });
export const path = text({ minLength: 1, maxLength: 1024 });

export const port = whole({ min: 1, max: 65_535 });
export const anyPort = whole({ min: 0, max: 65_535 });
export const count = whole({ min: 0 });

export const labels = dictionary(text());
export const httpScheme = oneOf("HTTP", "HTTPS");
export const networkProtocol = oneOf("tcp", "udp", "udp,tcp");
export const readMode = oneOf("RO", "RW");

const secretOfEnvironment = object<EnvVarSecret>({ secret: required(text()) }, { plain: true });
export const environmentValue: Reader<EnvVarValueOrSecret> = union(text(), secretOfEnvironment);
export const secrets = dictionary(object<SecretDef>({ source: required(someText) }));

export const artifact = object<Artifact>({
  uri: required(path),
  extract: withDefault(flag, true),
  executable: withDefault(flag, false),
  cache: withDefault(flag, false),
  destPath: optional(path),
});

export const network = object<Network>({
  name: optional(text({ minLength: 1, maxLength: 63, matches: (value) => networkLabel.test(value) })),
  mode: withDefault(oneOf("container", "container/bridge", "host"), "container"),
  labels: unlessEmpty(labels),
});

export const command: Reader<MesosCommand> = union(
  object<ShellCommand>({ shell: required(someText) }),
  object<ArgvCommand>({ argv: required(list(text(), { min: 1 })) }),
);
export const commandCheck = object<CommandCheck>({ command: required(command) }, { plain: true });

export const executorResources = object<ExecutorResources>({
  cpus: withDefault(real({ min: 0.1 }), 0.1),
  mem: withDefault(real({ min: 32 }), 32),
  disk: withDefault(real({ min: 10 }), 10),
});

const limit: Reader<ResourceLimit> = {
  read: (json, at, notes) => (typeof json === "string" ? oneOf("unlimited") : real()).read(json, at, notes),
};
export const resourceLimits = object<ResourceLimits>(
  { cpus: optional(limit), mem: optional(limit) },
  { plain: true },
);

export const linuxInfo = object<LinuxInfo>(
  {
    seccomp: optional(
      object<Seccomp>({ profileName: optional(text()), unconfined: withDefault(flag, false) }),
    ),
    ipcInfo: optional(
      object<IPCInfo>(
        { mode: required(oneOf("PRIVATE", "SHARE_PARENT")), shmSize: optional(whole()) },
        { plain: true },
      ),
    ),
  },
  { plain: true },
);

export const pullConfig = object<DockerPullConfig>({ secret: required(someText) });

const unreachableTimes = object<UnreachableEnabled>({
  inactiveAfterSeconds: withDefault(whole({ min: 0, long: true }), 0),
  expungeAfterSeconds: withDefault(whole({ min: 0, long: true }), 0),
});
/** Any string disables the strategy, even `"on"`. */
export const unreachableStrategy: Reader<UnreachableStrategy> = {
  read: (json, at, notes) => (typeof json === "string" ? "disabled" : unreachableTimes.read(json, at, notes)),
};

export const killSelection = oneOf("YOUNGEST_FIRST", "OLDEST_FIRST");

export const persistentVolume = object<PersistentVolumeInfo>({
  type: optional(oneOf("root", "path", "mount")),
  size: required(whole({ min: 0, long: true })),
  maxSize: optional(whole({ min: 0, long: true })),
  profileName: optional(text()),
  constraints: withDefault(list(list(text()), { unique: true }), []),
});
