// Converts a container's definition to the Docker parameters of its task.
import { DOCKER_SOCKET_PARAMETER } from "../../../contract/container-options/docker-parameters.ts";
import type { Parameter } from "../../../contract/types.ts";
import type { ContainerDefinition, ContainerMount } from "../model.ts";
import type { HostConfig } from "./api-types.ts";

export const HOST_GATEWAY = /[:=]host-gateway$/;

type Values = readonly (string | number | boolean | undefined)[] | undefined;

/** The parameters by the field of the create request that they come from, so that an error can name the field. */
export function parametersByField(
  definition: ContainerDefinition,
): Readonly<Record<string, readonly Parameter[]>> {
  const { config, hostConfig: host, mounts } = definition;
  const { DeviceRequests = [], Tmpfs = {} } = host;
  return {
    WorkingDir: parameters("workdir", [config.WorkingDir || "/"]),
    StopSignal: parameters("stop-signal", [config.StopSignal]),
    OpenStdin: parameters("interactive", [config.OpenStdin]),
    Mounts: mounts.flatMap(mountParameters),
    Tmpfs: parameters("tmpfs", pairs(Tmpfs, ":")),
    CapAdd: parameters("cap-add", host.CapAdd),
    CapDrop: parameters("cap-drop", host.CapDrop),
    Dns: parameters("dns", host.Dns),
    DnsOptions: parameters("dns-option", host.DnsOptions),
    DnsSearch: parameters("dns-search", host.DnsSearch),
    ExtraHosts: parameters("add-host", extraHosts(definition)),
    GroupAdd: parameters("group-add", host.GroupAdd),
    Init: parameters("init", [host.Init]),
    IpcMode: parameters("ipc", [host.IpcMode]),
    PidMode: parameters("pid", [host.PidMode]),
    PidsLimit: parameters("pids-limit", [host.PidsLimit]),
    Privileged: parameters("privileged", [host.Privileged]),
    ReadonlyRootfs: parameters("read-only", [host.ReadonlyRootfs]),
    SecurityOpt: parameters("security-opt", securityOptions(definition)),
    ShmSize: parameters("shm-size", [host.ShmSize]),
    Sysctls: parameters("sysctl", pairs(host.Sysctls, "=")),
    LogConfig: parameters("log-opt", logOptions(host.LogConfig?.Type, host.LogConfig?.Config)),
    Ulimits: parameters("ulimit", ulimits(host)),
    Devices: parameters("device", devices(host)),
    DeviceRequests: DeviceRequests.flatMap(({ DeviceIDs }) => parameters("device", DeviceIDs)),
  };
}

function parameters(key: string, values: Values = []): readonly Parameter[] {
  return values.flatMap((value) =>
    value === undefined || value === false ? [] : { key, value: `${value}` },
  );
}

function pairs(map: Readonly<Record<string, string>> | undefined, separator: string): Values {
  return Object.entries(map ?? {}).map((pair) => pair.join(separator));
}

/** With the driver `none`, rotation discards all output that no attached client is waiting for. */
function logOptions(
  driver: string | undefined,
  options: Readonly<Record<string, string>> | undefined,
): Values {
  return pairs(driver === "none" ? { "max-size": "1", "max-file": "1" } : options, "=");
}

function mountParameters(mount: ContainerMount): readonly Parameter[] {
  const { Type, Source, Destination, RW, Propagation, options = {} } = mount;
  if (Type === "volume") return [];
  if (Type === "tmpfs") return parameters("tmpfs", [`${Destination}:${options.tmpfs ?? ""}`]);
  if (options.isApiSocket) return parameters(DOCKER_SOCKET_PARAMETER, [Destination]);
  if (options.createsSource === true)
    return parameters("volume", [`${Source}:${Destination}:${RW ? "rw" : "ro"},${Propagation}`]);
  const flags = `ro=${!RW},bind-propagation=${Propagation},bind-create-src=false`;
  return parameters("mount", [`type=bind,source=${Source},target=${Destination},${flags}`]);
}

function extraHosts({ hostConfig, hostGateway }: ContainerDefinition): Values {
  return hostConfig.ExtraHosts?.map((entry) => {
    if (!HOST_GATEWAY.test(entry)) return entry;
    return hostGateway && entry.replace(HOST_GATEWAY, `:${hostGateway}`);
  });
}

/** Unlike agents, Docker lets setuid programs gain privileges by default. A later option overrides an earlier one. */
function securityOptions({ hostConfig, hasNoNewPrivileges }: ContainerDefinition): Values {
  const requested = (hostConfig.SecurityOpt ?? [])
    .map((option) => option.replace(/^label:/, "label="))
    .filter((option) => !isDefaultSecurityOption(option));
  return [hasNoNewPrivileges === true ? undefined : "no-new-privileges=false", ...requested];
}

function isDefaultSecurityOption(option: string): boolean {
  return /^seccomp[=:]builtin$/.test(option);
}

function ulimits({ Ulimits }: HostConfig): Values {
  return Ulimits?.map(({ Name = "", Soft = 0, Hard = 0 }) => `${Name}=${Soft}:${Hard}`);
}

function devices({ Devices }: HostConfig): Values {
  return Devices?.map(
    ({ PathOnHost = "", PathInContainer = PathOnHost, CgroupPermissions = "rwm" }) =>
      `${PathOnHost}:${PathInContainer}:${CgroupPermissions}`,
  );
}
