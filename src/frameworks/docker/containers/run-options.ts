// Converts a container's definition to the RunOptions of its task.
import { parseSecurityOpt, splitHostEntry } from "../../../contract/container-options/docker-parameters.ts";
import { splitOptions } from "../../../contract/container-options/docker-volume.ts";
import { newDraft } from "../../../contract/container-options/draft.ts";
import { parseLogOption } from "../../../contract/container-options/log-options.ts";
import { applyRunOptions, type InvalidOption } from "../../../contract/container-options/run-options.ts";
import { parseSignal } from "../../../contract/container-options/signals.ts";
import type { MountPropagation, RunOptions, RunOptionsMount } from "../../../contract/types.ts";
import { omitUndefined } from "../../shared/tasks/omit-undefined.ts";
import type { ContainerDefinition, ContainerMount } from "../model.ts";
import type { HostConfig } from "./api-types.ts";
import { isAnyGpu } from "./resources.ts";

export const HOST_GATEWAY = /[:=]host-gateway$/;

const PROPAGATIONS: Readonly<Record<string, MountPropagation>> = {
  shared: { mode: "BIDIRECTIONAL" },
  rshared: { mode: "BIDIRECTIONAL" },
  slave: { mode: "HOST_TO_CONTAINER" },
  rslave: { mode: "HOST_TO_CONTAINER" },
};

/** The fields of the create request, for the options that agents may refuse. */
const REQUEST_FIELDS: Readonly<Partial<Record<keyof RunOptions, string>>> = {
  working_dir: "WorkingDir",
  mounts: "Binds, Mounts or Tmpfs",
  dns_servers: "Dns",
  dns_options: "DnsOptions",
  dns_search: "DnsSearch",
  hosts: "ExtraHosts",
  groups: "GroupAdd",
  pids_limit: "PidsLimit",
  shm_bytes: "ShmSize",
  sysctls: "Sysctls",
  ulimits: "Ulimits",
  devices: "Devices",
  cdi_devices: "DeviceRequests",
};

type InvalidField = Omit<InvalidOption, "field"> & { readonly field: string };

/** Returns the first field of the request that agents would refuse. */
export function findInvalidField(definition: ContainerDefinition): InvalidField | undefined {
  const [text] = parseTextFields(definition).invalid;
  const [option] = applyRunOptions(runOptionsOf(definition), newDraft());
  return text ?? (option && { ...option, field: REQUEST_FIELDS[option.field] ?? option.field });
}

export function runOptionsOf(definition: ContainerDefinition): RunOptions {
  const { config, hostConfig: host, mounts } = definition;
  const tmpfs = Object.entries(host.Tmpfs ?? {}).map(([target, options]) => tmpfsMount(target, options));
  return omitUndefined({
    ...parseTextFields(definition).options,
    working_dir: config.WorkingDir || "/",
    interactive: config.OpenStdin || undefined,
    mounts: [...mounts.flatMap(mountOf), ...tmpfs],
    cap_add: host.CapAdd,
    cap_drop: host.CapDrop,
    dns_servers: host.Dns,
    dns_options: host.DnsOptions,
    dns_search: host.DnsSearch,
    hosts: extraHosts(definition),
    groups: host.GroupAdd,
    init: host.Init || undefined,
    host_ipc: host.IpcMode === undefined ? undefined : host.IpcMode === "host",
    host_pid: host.PidMode === "host" || undefined,
    pids_limit: host.PidsLimit === -1 ? 0 : host.PidsLimit,
    read_only_root: host.ReadonlyRootfs || undefined,
    shm_bytes: host.ShmSize,
    sysctls: Object.entries(host.Sysctls ?? {}).map(([key, value]) => ({ key, value })),
    ulimits: host.Ulimits?.map(({ Name = "", Soft = 0, Hard = 0 }) => ({
      name: Name.trim(),
      soft: Soft,
      hard: Hard,
    })),
    devices: devices(host),
    cdi_devices: host.DeviceRequests?.flatMap(({ DeviceIDs = [] }) =>
      DeviceIDs.filter((id) => !isAnyGpu(id)).map((id) => id.trim()),
    ),
  });
}

/** Parses the fields that the Engine API itself has as text. */
function parseTextFields(definition: ContainerDefinition) {
  const draft = newDraft();
  const invalid: InvalidField[] = [];
  const check = (field: string, value: string, expected: string | undefined) =>
    expected === undefined || invalid.push({ field, value, expected });
  const { StopSignal } = definition.config;
  const signal = StopSignal === undefined ? undefined : parseSignal(StopSignal);
  if (StopSignal !== undefined && signal === undefined)
    check("StopSignal", StopSignal, 'a signal such as "SIGQUIT", "3" or "RTMIN+3"');
  for (const each of securityOptions(definition)) check("SecurityOpt", each, parseSecurityOpt(each, draft));
  for (const each of logOptions(definition.hostConfig)) check("LogConfig", each, parseLogOption(each, draft));
  const { mayGainPrivileges, seccomp } = draft.linux;
  const options = {
    stop_signal: signal,
    no_new_privileges: mayGainPrivileges === undefined ? undefined : !mayGainPrivileges,
    seccomp_profile: seccomp,
    log_max_bytes: draft.logRotation?.maxBytes,
    log_max_files: draft.logRotation?.maxFiles,
  };
  return { options, invalid };
}

/** With the driver `none`, rotation discards all output that no attached client is waiting for. */
function logOptions({ LogConfig = {} }: HostConfig): readonly string[] {
  const options = LogConfig.Type === "none" ? { "max-size": "1", "max-file": "1" } : LogConfig.Config;
  return Object.entries(options ?? {}).map((pair) => pair.join("="));
}

/** Unlike agents, Docker lets setuid programs gain privileges by default. A later option overrides an earlier one. */
function securityOptions({ hostConfig, hasNoNewPrivileges }: ContainerDefinition): readonly string[] {
  const requested = (hostConfig.SecurityOpt ?? [])
    .map((option) => option.replace(/^label:/, "label="))
    .filter((option) => !/^seccomp[=:]builtin$/.test(option));
  return hasNoNewPrivileges === true ? requested : ["no-new-privileges=false", ...requested];
}

function mountOf(mount: ContainerMount): RunOptionsMount | [] {
  const { Type, Source: source, Destination: target, RW, Propagation, options = {} } = mount;
  if (Type === "volume") return [];
  if (Type === "tmpfs") return tmpfsMount(target, options.tmpfs ?? "");
  if (options.isApiSocket) return { type: "DOCKER_SOCKET", target };
  const propagation = PROPAGATIONS[Propagation];
  const flags = { read_only: !RW, create_source: options.createsSource === true };
  return { type: "BIND", source, target, ...flags, ...(propagation && { propagation }) };
}

function tmpfsMount(target: string, options: string): RunOptionsMount {
  return { type: "TMPFS", target, tmpfs_options: splitOptions(options.trimEnd()) };
}

function extraHosts({ hostConfig, hostGateway }: ContainerDefinition): RunOptions["hosts"] {
  return hostConfig.ExtraHosts?.flatMap((entry) => {
    const host = splitHostEntry(entry);
    if (!HOST_GATEWAY.test(entry)) return host;
    return hostGateway === undefined ? [] : splitHostEntry(`${host.name}:${hostGateway}`);
  });
}

function devices({ Devices }: HostConfig): RunOptions["devices"] {
  return Devices?.map(({ PathOnHost = "", PathInContainer = "", CgroupPermissions = "rwm" }) => ({
    source: PathOnHost.trimStart(),
    target: PathInContainer.startsWith("/") ? PathInContainer : PathOnHost.trimStart(),
    access: CgroupPermissions.trimEnd(),
  }));
}
