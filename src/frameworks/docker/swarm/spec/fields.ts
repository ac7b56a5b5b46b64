// Every field of the Engine API 1.45's ServiceSpec, SecretSpec and ConfigSpec, and what happens to it.
import {
  type Fields,
  flag,
  honored,
  integer,
  type JsonType,
  keepingZero,
  listOf,
  mapOf,
  objectOf,
  opaque,
  optional,
  refused,
  text,
  textMap,
  texts,
  warning,
} from "../../containers/request/decode.ts";
import { logOptions, NO_LOG_DRIVERS } from "../../containers/request/log-config.ts";
import { invalid } from "../../http/errors.ts";
import { VOLUME_DRIVER } from "../../volumes/request.ts";

const WINDOWS = "it applies only to Windows";
const OWNER = "the file belongs to the container's user";

function between(min: number, max: number): JsonType {
  return {
    zero: 0,
    decode(value, path, warn) {
      const number = integer.decode(value, path, warn) as number;
      if (number < min || number > max) throw invalid(`${path} must be between ${min} and ${max}`);
      return number;
    },
  };
}

function oneOf(...values: readonly string[]): JsonType {
  return {
    zero: "",
    decode(value, path, warn) {
      const word = (text.decode(value, path, warn) as string).trim().toLowerCase();
      if (word === "" || values.includes(word)) return word;
      throw invalid(`${path} ${JSON.stringify(value)} is not supported: use ${values.join(" or ")}`);
    },
  };
}

const ratio: JsonType = {
  zero: 0,
  keepsZero: true,
  decode(value, path) {
    if (typeof value === "number" && value >= 0 && value <= 1) return value;
    throw invalid(`${path} must be between 0 and 1`);
  },
};

const amount = between(0, Number.MAX_SAFE_INTEGER);
const port = between(0, 65_535);
const section = (fields: Fields) => honored(objectOf(fields));
const sections = (fields: Fields) => honored(listOf(objectOf(fields)));

const MOUNT: Fields = {
  Type: honored(oneOf("volume", "bind", "tmpfs")),
  Source: honored(text),
  Target: honored(text),
  ReadOnly: honored(flag),
  Consistency: honored(text),
  BindOptions: optional({
    Propagation: honored(oneOf("private", "rprivate", "shared", "rshared", "slave", "rslave")),
    CreateMountpoint: honored(flag),
    NonRecursive: refused(flag, "bind mounts include the mounts below their source"),
    ReadOnlyNonRecursive: honored(flag),
    ReadOnlyForceRecursive: refused(
      flag,
      "below a read-only bind mount, an older kernel leaves mounts writable",
    ),
  }),
  VolumeOptions: optional({
    NoCopy: honored(flag),
    Labels: honored(mapOf(text)),
    DriverConfig: optional({
      Name: VOLUME_DRIVER,
      Options: honored(mapOf(text)),
    }),
    Subpath: honored(text),
  }),
  TmpfsOptions: optional({ SizeBytes: honored(amount), Mode: honored(between(0, 0o7777)) }),
  ClusterOptions: refused(opaque, "cluster volumes need a CSI plugin"),
};

const FILE: Fields = {
  Name: honored(text),
  UID: warning(text, OWNER, "0"),
  GID: warning(text, OWNER, "0"),
  Mode: honored(between(0, 0o777)),
};

const PRIVILEGES: Fields = {
  CredentialSpec: refused(opaque, WINDOWS),
  SELinuxContext: refused(opaque, "containers run without SELinux labels"),
  Seccomp: section({
    Mode: honored(oneOf("default", "unconfined")),
    Profile: refused(text, "a service cannot bring its own seccomp profile"),
  }),
  AppArmor: section({ Mode: warning(text, "containers run without AppArmor profiles", "disabled") }),
  NoNewPrivileges: honored(flag),
};

const CONTAINER: Fields = {
  Image: honored(text),
  Labels: honored(textMap),
  Command: honored(texts),
  Args: honored(texts),
  Hostname: honored(text),
  Env: honored(listOf(text)),
  Dir: honored(text),
  User: honored(text),
  Groups: honored(texts),
  Privileges: optional(PRIVILEGES),
  Init: honored(keepingZero(flag)),
  TTY: honored(flag),
  OpenStdin: honored(flag),
  ReadOnly: honored(flag),
  Mounts: sections(MOUNT),
  StopSignal: honored(text),
  StopGracePeriod: honored(keepingZero(amount)),
  Healthcheck: optional({
    Test: honored(texts),
    Interval: honored(amount),
    Timeout: honored(amount),
    Retries: honored(amount),
    StartPeriod: honored(amount),
    StartInterval: warning(amount, "the check also runs at its Interval during the start period"),
  }),
  Hosts: honored(texts),
  DNSConfig: optional({ Nameservers: honored(texts), Search: honored(texts), Options: honored(texts) }),
  Secrets: sections({
    File: section({
      ...FILE,
      Mode: warning(between(0, 0o7777), "a secret has the mode 0400", 0o400, 0o440, 0o444),
    }),
    SecretID: honored(text),
    SecretName: honored(text),
  }),
  Configs: sections({
    File: section(FILE),
    Runtime: refused(keepingZero(opaque), WINDOWS),
    ConfigID: honored(text),
    ConfigName: honored(text),
  }),
  Isolation: refused(text, WINDOWS, "default"),
  Sysctls: honored(textMap),
  CapabilityAdd: honored(texts),
  CapabilityDrop: honored(texts),
  Ulimits: sections({ Name: honored(text), Soft: honored(integer), Hard: honored(integer) }),
  OomScoreAdj: warning(between(-1_000, 1_000), "agents set the OOM score of their containers"),
};

const NETWORKS = sections({
  Target: honored(text),
  Aliases: honored(texts),
  DriverOpts: refused(textMap, "networks have no driver options"),
});

const TASK: Fields = {
  ContainerSpec: section(CONTAINER),
  PluginSpec: refused(opaque, "plugins are not supported"),
  NetworkAttachmentSpec: refused(opaque, "use docker network connect"),
  Runtime: refused(text, 'the only runtime is "container"', "container"),
  Resources: section({
    Limits: optional({ NanoCPUs: honored(amount), MemoryBytes: honored(amount), Pids: honored(amount) }),
    Reservations: optional({
      NanoCPUs: honored(amount),
      MemoryBytes: honored(amount),
      GenericResources: refused(opaque, "define a service that needs GPUs with tepui service apply"),
    }),
  }),
  RestartPolicy: optional({
    Condition: honored(oneOf("any", "on-failure", "none")),
    Delay: honored(keepingZero(amount)),
    MaxAttempts: honored(keepingZero(amount)),
    Window: honored(keepingZero(amount)),
  }),
  Placement: section({
    Constraints: honored(texts),
    Preferences: warning(
      listOf(objectOf({ Spread: section({ SpreadDescriptor: honored(text) }) })),
      "tasks spread over zones and agents",
    ),
    MaxReplicas: honored(amount),
    // The CLI copies these from the image, and an agent fails a task whose image lacks its platform.
    Platforms: sections({ Architecture: honored(text), OS: honored(text) }),
  }),
  Networks: NETWORKS,
  LogDriver: optional({
    Name: warning(text, NO_LOG_DRIVERS, "json-file", "local", "none"),
    Options: honored(logOptions),
  }),
  ForceUpdate: honored(amount),
};

const UPDATE: Fields = {
  Parallelism: honored(keepingZero(amount)),
  Delay: honored(amount),
  FailureAction: warning(
    oneOf("pause", "continue", "rollback"),
    "an update waits until its new tasks are healthy",
    "pause",
    "rollback",
  ),
  Monitor: honored(amount),
  MaxFailureRatio: warning(ratio, "the first failed task triggers the FailureAction", 0),
  Order: honored(oneOf("stop-first", "start-first")),
};

export const SERVICE_SPEC = objectOf({
  Name: honored(text),
  Labels: honored(textMap),
  TaskTemplate: section(TASK),
  Mode: section({
    Replicated: section({ Replicas: honored(keepingZero(amount)) }),
    Global: honored(keepingZero(objectOf({}))),
    ReplicatedJob: honored(
      keepingZero(
        objectOf({
          MaxConcurrent: honored(keepingZero(amount)),
          TotalCompletions: honored(keepingZero(amount)),
        }),
      ),
    ),
    GlobalJob: honored(keepingZero(objectOf({}))),
  }),
  UpdateConfig: section(UPDATE),
  RollbackConfig: section(UPDATE),
  // Deprecated in favor of TaskTemplate.Networks.
  Networks: NETWORKS,
  EndpointSpec: section({
    Mode: honored(oneOf("vip", "dnsrr")),
    Ports: sections({
      Name: honored(text),
      Protocol: honored(oneOf("tcp", "udp")),
      TargetPort: honored(port),
      PublishedPort: honored(port),
      PublishMode: warning(
        oneOf("ingress", "host"),
        "ports are published on the hosts of this API",
        "ingress",
      ),
    }),
  }),
});

export const FILE_SPEC = objectOf({
  Name: honored(text),
  Labels: honored(textMap),
  Data: honored(text),
  Driver: section({
    Name: refused(text, "the masters store all secrets"),
    Options: refused(textMap, "there are no drivers"),
  }),
  Templating: section({
    Name: refused(text, "files are mounted unchanged"),
    Options: refused(textMap, "there are no drivers"),
  }),
});
