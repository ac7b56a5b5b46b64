import type { Exact } from "../../runtime/records/schemas.ts";
import {
  anyObject,
  boolean,
  constant,
  list,
  number,
  record,
  string,
  stringMap,
  strings,
} from "../../runtime/records/schemas.ts";
import type { Revision, ServiceRecord } from "../swarm/model.ts";
import type {
  ContainerSpec,
  FileReference,
  Mode,
  PortConfig,
  ServiceSpec,
  TaskTemplate,
  UpdateConfig,
} from "../swarm/spec/types.ts";
import { mountRequest } from "./container-definition.ts";
import { publishedPort } from "./containers.ts";

const file = record<FileReference>(
  {},
  {
    File: record({}, { Name: string, Mode: number }),
    SecretID: string,
    SecretName: string,
    ConfigID: string,
    ConfigName: string,
  },
);

const container = record<ContainerSpec>(
  { Image: string },
  {
    Labels: stringMap,
    Command: strings,
    Args: strings,
    Hostname: string,
    Env: strings,
    Dir: string,
    User: string,
    Groups: strings,
    Privileges: record({}, { NoNewPrivileges: boolean, Seccomp: record({}, { Mode: string }) }),
    Init: boolean,
    TTY: boolean,
    OpenStdin: boolean,
    ReadOnly: boolean,
    Mounts: list(mountRequest),
    StopSignal: string,
    StopGracePeriod: number,
    Healthcheck: record(
      {},
      { Test: strings, Interval: number, Timeout: number, Retries: number, StartPeriod: number },
    ),
    Hosts: strings,
    DNSConfig: record({}, { Nameservers: strings, Search: strings, Options: strings }),
    Secrets: list(file),
    Configs: list(file),
    Sysctls: stringMap,
    CapabilityAdd: strings,
    CapabilityDrop: strings,
    Ulimits: list(record({}, { Name: string, Soft: number, Hard: number })),
  },
);

const resources = { NanoCPUs: number, MemoryBytes: number, Pids: number };

const template = record<TaskTemplate>(
  { ContainerSpec: container },
  {
    Resources: record({}, { Limits: record({}, resources), Reservations: record({}, resources) }),
    RestartPolicy: record({}, { Condition: string, Delay: number, MaxAttempts: number, Window: number }),
    Placement: record({}, { Constraints: strings, MaxReplicas: number }),
    Networks: list(record({}, { Target: string, Aliases: strings })),
    LogDriver: record({}, { Name: string, Options: stringMap }),
    ForceUpdate: number,
  },
);

const mode = record<Mode>(
  {},
  {
    Replicated: record({}, { Replicas: number }),
    Global: anyObject,
    ReplicatedJob: record({}, { MaxConcurrent: number, TotalCompletions: number }),
    GlobalJob: anyObject,
  },
);

const update = record<UpdateConfig>(
  {},
  { Parallelism: number, Delay: number, FailureAction: string, Monitor: number, Order: string },
);

const port = record<PortConfig>(
  {},
  {
    Name: string,
    Protocol: constant("tcp", "udp"),
    TargetPort: number,
    PublishedPort: number,
    PublishMode: string,
  },
);

const spec = record<ServiceSpec>(
  { Name: string, TaskTemplate: template, Mode: mode },
  {
    Labels: stringMap,
    UpdateConfig: update,
    RollbackConfig: update,
    EndpointSpec: record({}, { Mode: string, Ports: list(port) }),
  },
);

const revision = record<Revision>({ spec, image: string, digest: string }, { iteration: number });

export const swarmService: Exact<ServiceRecord> = record(
  {
    spec,
    image: string,
    digest: string,
    id: string,
    namespace: string,
    name: string,
    appId: string,
    index: number,
    createdAt: number,
    updatedAt: number,
    ports: list(publishedPort),
  },
  {
    iteration: number,
    previous: revision,
    replaced: list(revision),
    update: record({ startedAt: number }, { skewMs: number, completedAt: number, rollback: string }),
    warnings: strings,
  },
);
