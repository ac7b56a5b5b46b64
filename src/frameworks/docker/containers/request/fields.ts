// Every field of the Engine API 1.45's requests that create or update a container, and what happens to it.

import { VOLUME_DRIVER } from "../../volumes/request.ts";
import {
  type Fields,
  flag,
  honored,
  integer,
  keepingZero,
  keySet,
  listOf,
  mapOf,
  objectOf,
  omitted,
  opaque,
  optional,
  refused,
  text,
  textMap,
  texts,
  warning,
  words,
} from "./decode.ts";
import { logOptions, NO_LOG_DRIVERS } from "./log-config.ts";

const ONLY_RUNC =
  "agents run containers with runc. For a GPU, remove the runtime and use --gpus 1, or in Compose " +
  "deploy.resources.reservations.devices: [{capabilities: [gpu], count: 1}]";
const WINDOWS = "it applies only to Windows";
const BLOCK_IO = "agents do not limit block I/O";
const REAL_TIME = "agents do not schedule containers in real time";
const CPU_SET = "the CPUs of a machine are not assigned to containers. Use NanoCpus (--cpus)";
const CGROUPS = "agents manage the cgroups of their containers";
const SYSTEM_PATHS = "agents mask the usual paths of /proc and /sys unless the container is privileged";
const MAC_ADDRESS = "the cluster network is routed, so other containers see no MAC address";

const HEALTHCHECK: Fields = {
  Test: honored(texts),
  Interval: honored(integer),
  Timeout: honored(integer),
  Retries: honored(integer),
  StartPeriod: honored(integer),
  StartInterval: honored(integer),
};

export const CONFIG: Fields = {
  Hostname: honored(text),
  Domainname: warning(text, "containers have no NIS domain name. Use a Hostname with dots"),
  User: honored(text),
  AttachStdin: honored(flag),
  AttachStdout: honored(flag),
  AttachStderr: honored(flag),
  ExposedPorts: honored(omitted(keySet)),
  Tty: honored(flag),
  OpenStdin: honored(flag),
  StdinOnce: honored(flag),
  Env: honored(texts),
  Cmd: honored(words),
  Healthcheck: honored(objectOf(HEALTHCHECK)),
  ArgsEscaped: honored(omitted(flag)),
  Image: honored(text),
  Volumes: honored(keySet),
  WorkingDir: honored(text),
  Entrypoint: honored(keepingZero(words)),
  NetworkDisabled: honored(omitted(flag)),
  MacAddress: refused(omitted(text), MAC_ADDRESS),
  OnBuild: honored(texts),
  Labels: honored(textMap),
  StopSignal: honored(omitted(text)),
  StopTimeout: honored(omitted(keepingZero(integer))),
  Shell: honored(omitted(words)),
};

const BIND_OPTIONS: Fields = {
  Propagation: honored(text),
  CreateMountpoint: honored(flag),
  NonRecursive: refused(flag, "bind mounts include the mounts below their source"),
  ReadOnlyNonRecursive: honored(flag),
  ReadOnlyForceRecursive: refused(
    flag,
    "below a read-only bind mount, an older kernel leaves mounts writable",
  ),
};

const VOLUME_OPTIONS: Fields = {
  NoCopy: honored(flag),
  Labels: honored(textMap),
  DriverConfig: optional({ Name: VOLUME_DRIVER, Options: honored(textMap) }),
  Subpath: honored(text),
};

const MOUNT: Fields = {
  Type: honored(text),
  Source: honored(text),
  Target: honored(text),
  ReadOnly: honored(flag),
  // Mounts on Linux are always consistent, which satisfies every level.
  Consistency: honored(text),
  BindOptions: optional(BIND_OPTIONS),
  VolumeOptions: optional(VOLUME_OPTIONS),
  TmpfsOptions: optional({ SizeBytes: honored(integer), Mode: honored(integer) }),
};

export const DEVICE: Fields = {
  PathOnHost: honored(text),
  PathInContainer: honored(text),
  CgroupPermissions: honored(text),
};

export const DEVICE_REQUEST: Fields = {
  Driver: refused(text, 'the drivers are "nvidia" and "cdi"', "nvidia", "cdi"),
  Count: honored(integer),
  DeviceIDs: honored(texts),
  Capabilities: honored(listOf(texts)),
  Options: honored(textMap),
};

const ULIMIT: Fields = {
  Name: honored(text),
  Soft: honored(keepingZero(integer)),
  Hard: honored(keepingZero(integer)),
};

/** The resources that an update can change. */
const LIMITS: Fields = {
  CpuShares: honored(integer),
  NanoCpus: honored(integer),
  CpuPeriod: honored(integer),
  CpuQuota: honored(integer),
  Memory: honored(integer),
  MemoryReservation: honored(integer),
  // host-config.ts warns if it exceeds Memory.
  MemorySwap: honored(integer),
  PidsLimit: honored({ ...integer, zero: null }),
};

const OTHER_RESOURCES: Fields = {
  CgroupParent: refused(text, CGROUPS),
  BlkioWeight: warning(integer, BLOCK_IO),
  BlkioWeightDevice: warning(listOf(opaque), BLOCK_IO),
  BlkioDeviceReadBps: warning(listOf(opaque), BLOCK_IO),
  BlkioDeviceWriteBps: warning(listOf(opaque), BLOCK_IO),
  BlkioDeviceReadIOps: warning(listOf(opaque), BLOCK_IO),
  BlkioDeviceWriteIOps: warning(listOf(opaque), BLOCK_IO),
  CpuRealtimePeriod: refused(integer, REAL_TIME),
  CpuRealtimeRuntime: refused(integer, REAL_TIME),
  CpusetCpus: warning(text, CPU_SET),
  CpusetMems: warning(text, "the memory nodes of a machine are not assigned to containers"),
  DeviceCgroupRules: refused(texts, "name each device in Devices (--device)"),
  KernelMemory: warning(omitted(integer), "kernel memory counts toward Memory"),
  KernelMemoryTCP: warning(omitted(integer), "agents do not limit TCP buffers separately"),
  MemorySwappiness: warning(
    { ...keepingZero(integer), zero: null },
    "containers use the machine's swappiness",
    -1,
  ),
  OomKillDisable: warning(flag, "a container that exceeds its memory limit is killed"),
  CpuCount: warning(integer, WINDOWS),
  CpuPercent: warning(integer, WINDOWS),
  IOMaximumIOps: warning(integer, WINDOWS),
  IOMaximumBandwidth: warning(integer, WINDOWS),
};

const RESTART_POLICY = honored(objectOf({ Name: honored(text), MaximumRetryCount: honored(integer) }));

const PORT_BINDING: Fields = { HostIp: honored(text), HostPort: honored(text) };

const LOG_CONFIG: Fields = {
  Type: warning(text, NO_LOG_DRIVERS, "json-file", "local", "none"),
  Config: honored(logOptions),
};

export const HOST_CONFIG: Fields = {
  ...LIMITS,
  ...OTHER_RESOURCES,
  Devices: honored(listOf(objectOf(DEVICE))),
  DeviceRequests: honored(listOf(objectOf(DEVICE_REQUEST))),
  Ulimits: honored(listOf(objectOf(ULIMIT))),
  Init: honored(omitted(keepingZero(flag))),
  Binds: honored(texts),
  // The client writes this file.
  ContainerIDFile: honored(text),
  LogConfig: honored(objectOf(LOG_CONFIG)),
  NetworkMode: honored(text),
  PortBindings: honored(mapOf(listOf(objectOf(PORT_BINDING)))),
  RestartPolicy: RESTART_POLICY,
  AutoRemove: honored(flag),
  VolumeDriver: refused(
    text,
    "agents run no volume plugins; for Ceph, run docker volume create -d rbd",
    "local",
  ),
  VolumesFrom: honored(texts),
  Mounts: honored(omitted(listOf(objectOf(MOUNT)))),
  ConsoleSize: honored({ ...listOf(integer), zero: [0, 0] }),
  Annotations: warning(omitted(textMap), "agents pass no annotations to the runtime. Use Labels"),
  CapAdd: honored(words),
  CapDrop: honored(words),
  CgroupnsMode: warning(text, "a container sees only its own cgroup", "private"),
  Dns: honored(texts),
  DnsOptions: honored(texts),
  DnsSearch: honored(texts),
  ExtraHosts: honored(texts),
  GroupAdd: honored(texts),
  IpcMode: refused(text, 'the modes are "private", "shareable" and "host"', "private", "shareable", "host"),
  Cgroup: refused(text, CGROUPS),
  Links: honored(texts),
  OomScoreAdj: warning(integer, "agents set the OOM score of their containers"),
  PidMode: refused(text, 'the only mode is "host"', "host"),
  Privileged: honored(flag),
  PublishAllPorts: honored(flag),
  ReadonlyRootfs: honored(flag),
  SecurityOpt: honored(texts),
  StorageOpt: refused(omitted(textMap), "the writable layer has no options"),
  Tmpfs: honored(omitted(textMap)),
  UTSMode: refused(text, "every container has its own UTS namespace. Set Hostname"),
  UsernsMode: refused(text, "containers use the host's user namespace", "host"),
  ShmSize: honored(integer),
  Sysctls: honored(omitted(textMap)),
  Runtime: refused(text, ONLY_RUNC, "runc", "io.containerd.runc.v2"),
  Isolation: refused(text, WINDOWS, "default"),
  MaskedPaths: refused(texts, SYSTEM_PATHS),
  ReadonlyPaths: refused(texts, SYSTEM_PATHS),
};

export const CREATE_REQUEST = objectOf({
  ...CONFIG,
  HostConfig: honored(objectOf(HOST_CONFIG)),
  // networks/endpoints.ts decodes the endpoints.
  NetworkingConfig: honored(objectOf({ EndpointsConfig: honored(opaque) })),
  // uploads/mounts.ts decodes this addition of the local proxy.
  TepuiUploads: honored(opaque),
  // dockerode repeats the query parameters in the body.
  name: honored(text),
  platform: honored(text),
});

const FIXED = "it cannot change after the container is created";

export const UPDATE_REQUEST = objectOf({
  ...LIMITS,
  ...OTHER_RESOURCES,
  // 0 removes the limit.
  PidsLimit: honored(keepingZero(integer)),
  Devices: refused(listOf(opaque), FIXED),
  DeviceRequests: refused(listOf(opaque), FIXED),
  Ulimits: refused(listOf(opaque), FIXED),
  Init: refused(flag, FIXED),
  RestartPolicy: RESTART_POLICY,
});
