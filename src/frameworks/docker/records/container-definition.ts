import type { Exact } from "../../runtime/records/schemas.ts";
import {
  boolean,
  constant,
  dictionary,
  flag,
  list,
  nullable,
  number,
  record,
  string,
  stringMap,
  strings,
  unchecked,
} from "../../runtime/records/schemas.ts";
import type { ContainerConfig, HostConfig, MountRequest } from "../containers/api-types.ts";
import type { ContainerDefinition, ContainerMount } from "../model.ts";

/** The unchecked fields may come from an image, whose configuration can be any JSON. */
const config = record<ContainerConfig>(
  {
    Hostname: string,
    User: unchecked(),
    Tty: boolean,
    OpenStdin: boolean,
    StdinOnce: boolean,
    Env: nullable(strings),
    Cmd: unchecked(),
    Entrypoint: unchecked(),
    Image: string,
    WorkingDir: string,
    Labels: dictionary(unchecked()),
  },
  {
    ExposedPorts: dictionary(unchecked()),
    Healthcheck: unchecked(),
    Shell: strings,
    StopSignal: unchecked(),
    StopTimeout: number,
    Volumes: dictionary(unchecked()),
    NetworkDisabled: boolean,
    AttachStdin: boolean,
    AttachStdout: boolean,
    AttachStderr: boolean,
  },
);

export const mountRequest: Exact<MountRequest> = record(
  {},
  {
    Type: string,
    Source: string,
    Target: string,
    ReadOnly: boolean,
    BindOptions: record({}, { Propagation: string, CreateMountpoint: boolean }),
    VolumeOptions: record(
      {},
      {
        NoCopy: boolean,
        Subpath: string,
        Labels: stringMap,
        DriverConfig: record({}, { Name: string, Options: stringMap }),
      },
    ),
    TmpfsOptions: record({}, { SizeBytes: number, Mode: number }),
  },
);

const hostConfig = record<HostConfig>(
  {
    AutoRemove: boolean,
    NetworkMode: string,
    RestartPolicy: record(
      { Name: constant("no", "always", "unless-stopped", "on-failure"), MaximumRetryCount: number },
      {},
    ),
    PortBindings: dictionary(nullable(list(record({ HostIp: string, HostPort: string }, {})))),
    PublishAllPorts: boolean,
  },
  {
    Binds: strings,
    Mounts: list(mountRequest),
    VolumesFrom: strings,
    Tmpfs: stringMap,
    LogConfig: record({}, { Type: string, Config: stringMap }),
    ConsoleSize: list(number),
    CapAdd: strings,
    CapDrop: strings,
    Dns: strings,
    DnsOptions: strings,
    DnsSearch: strings,
    ExtraHosts: strings,
    GroupAdd: strings,
    Links: strings,
    IpcMode: string,
    PidMode: string,
    Privileged: boolean,
    ReadonlyRootfs: boolean,
    SecurityOpt: strings,
    ShmSize: number,
    Sysctls: stringMap,
    Init: boolean,
    CpuShares: number,
    NanoCpus: number,
    CpuPeriod: number,
    CpuQuota: number,
    Memory: number,
    MemoryReservation: number,
    MemorySwap: number,
    PidsLimit: number,
    Ulimits: list(record({}, { Name: string, Soft: number, Hard: number })),
    Devices: list(record({}, { PathOnHost: string, PathInContainer: string, CgroupPermissions: string })),
    DeviceRequests: list(
      record(
        {},
        {
          Driver: string,
          Count: number,
          DeviceIDs: strings,
          Capabilities: list(strings),
          Options: stringMap,
        },
      ),
    ),
  },
);

const mountOptions = record<NonNullable<ContainerMount["options"]>>(
  {},
  {
    createsSource: boolean,
    isApiSocket: flag,
    subpath: string,
    driverOptions: record({ type: string, device: string }, { o: string }),
    driver: constant("rbd"),
    noCopy: boolean,
    sizeMb: number,
    tmpfs: string,
    upload: constant("directory", "file"),
    within: string,
    content: record({ data: string, mode: number, uid: number }, {}),
  },
);

const mount = record<ContainerMount>(
  {
    Type: constant("bind", "volume", "tmpfs"),
    Source: string,
    Destination: string,
    Mode: string,
    RW: boolean,
    Propagation: string,
  },
  { Name: string, Driver: string, options: mountOptions },
);

export const containerDefinition: Exact<ContainerDefinition> = record(
  { imageId: string, imageReference: string, config, hostConfig, mounts: list(mount) },
  {
    ignoredLog: record({ Config: stringMap }, {}),
    hostGateway: string,
    hasNoNewPrivileges: flag,
    agentIds: strings,
    networkContainerId: string,
    isInternal: flag,
  },
);
