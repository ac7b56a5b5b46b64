// Converts a service's ContainerSpec to the Docker parameters, volumes and health check of its app.

import { DOCKER_SOCKET_PARAMETER } from "../../../../contract/container-options/docker-parameters.ts";
import { isOnCeph } from "../../../../contract/named-volumes.ts";
import { partition } from "../../../../kernel/lists.ts";
import type { NamedVolume } from "../../../shared/definitions/types.ts";
import { omitUndefined } from "../../../shared/tasks/omit-undefined.ts";
import { isDeepZero, type Warn } from "../../containers/request/decode.ts";
import { LOG_OPTIONS } from "../../containers/request/log-config.ts";
import { invalid } from "../../http/errors.ts";
import type { SocketTest } from "../../socket/mounts.ts";
import { driverField, type VolumeSpec } from "../../volumes/model.ts";
import { parseVolumeOptions } from "../../volumes/request.ts";
import type { ContainerSpec, Healthcheck, Mount, TaskTemplate } from "./types.ts";

const HEALTH_SECONDS_DEFAULT = 30;
const HEALTH_RETRIES_DEFAULT = 3;

export function secondsOf(nanoseconds: number | undefined): number | undefined {
  return nanoseconds === undefined ? undefined : Math.ceil(nanoseconds / 1e9);
}

/** @param mayGainPrivileges the workload policy allows setuid programs */
export function parametersOf(
  { ContainerSpec: container, Resources, LogDriver }: TaskTemplate,
  mayGainPrivileges: boolean,
  isApiSocket: SocketTest,
): readonly { readonly key: string; readonly value: string }[] {
  const { DNSConfig = {}, Privileges = {}, Mounts = [] } = container;
  const [sockets, binds] = partition(bindMountsOf(container), ({ Source = "" }) => isApiSocket(Source));
  const pairs = (map: object = {}) => Object.entries(map).map((pair) => pair.join("="));
  const values: Record<string, readonly (string | number | boolean | undefined)[] | undefined> = {
    entrypoint: [container.Command?.[0]],
    workdir: [container.Dir],
    hostname: [container.Hostname],
    init: [container.Init],
    interactive: [container.OpenStdin],
    "read-only": [container.ReadOnly],
    "stop-signal": [container.StopSignal],
    "group-add": container.Groups,
    "add-host": container.Hosts?.flatMap(hostEntries),
    dns: DNSConfig.Nameservers,
    "dns-search": DNSConfig.Search,
    "dns-option": DNSConfig.Options,
    sysctl: pairs(container.Sysctls),
    "cap-add": container.CapabilityAdd,
    "cap-drop": container.CapabilityDrop,
    ulimit: container.Ulimits?.map(({ Name = "", Soft = 0, Hard = 0 }) => `${Name}=${Soft}:${Hard}`),
    "pids-limit": [Resources?.Limits?.Pids],
    "log-opt": pairs(LogDriver?.Options).filter((pair) =>
      LOG_OPTIONS.some((key) => pair.startsWith(`${key}=`) && pair !== `${key}=`),
    ),
    "security-opt": [
      mayGainPrivileges && !Privileges.NoNewPrivileges && "no-new-privileges=false",
      Privileges.Seccomp?.Mode === "unconfined" && "seccomp=unconfined",
    ],
    mount: binds.map(bindMount),
    [DOCKER_SOCKET_PARAMETER]: sockets.map(({ Target }) => pathOf("target", Target)),
    tmpfs: Mounts.filter(({ Type }) => Type === "tmpfs").map(tmpfsMount),
  };
  return Object.entries(values).flatMap(([key, list = []]) =>
    list.flatMap((value) => (value === undefined || value === false ? [] : { key, value: String(value) })),
  );
}

/** Swarm has the lines of /etc/hosts. */
export function hostEntries(line: string): readonly string[] {
  const [address, ...names] = line.trim().split(/\s+/);
  if (names.length === 0) throw invalid(`Hosts: ${JSON.stringify(line)} must be an address and a name`);
  return names.map((name) => `${name}:${address}`);
}

function pathOf(field: string, path = "", separator?: string): string {
  if (!path.startsWith("/")) throw invalid(`invalid mount ${field}, must be an absolute path: ${path}`);
  if (separator !== undefined && path.includes(separator))
    throw invalid(`invalid mount ${field}, must not contain "${separator}": ${path}`);
  return path;
}

function bindMount({ Source, Target, ReadOnly = false, BindOptions = {} }: Mount): string {
  const { Propagation = "rprivate", CreateMountpoint = false } = BindOptions;
  const paths = `source=${pathOf("source", Source, ",")},target=${pathOf("target", Target, ",")}`;
  return `type=bind,${paths},ro=${ReadOnly},bind-propagation=${Propagation},bind-create-src=${CreateMountpoint}`;
}

function tmpfsMount({ Target, ReadOnly, TmpfsOptions: { SizeBytes, Mode } = {} }: Mount): string {
  const options = [ReadOnly && "ro", SizeBytes && `size=${SizeBytes}`, Mode && `mode=${Mode.toString(8)}`];
  return `${pathOf("target", Target, ":")}:${options.filter(Boolean).join(",")}`;
}

export function bindMountsOf({ Mounts = [] }: ContainerSpec): readonly Mount[] {
  return Mounts.filter(({ Type = "bind" }) => Type === "bind");
}

export function volumeMountsOf({ Mounts = [] }: ContainerSpec): readonly Mount[] {
  return Mounts.filter(({ Type }) => Type === "volume");
}

/** @param recorded finds a volume of `docker volume create`, which applies to a mount without options of its own */
export function namedVolumesOf(
  container: ContainerSpec,
  recorded: (name: string) => VolumeSpec | undefined,
  warn: Warn,
): readonly NamedVolume[] {
  return volumeMountsOf(container).flatMap(
    ({ Source, Target, ReadOnly, VolumeOptions }): NamedVolume | [] => {
      const containerPath = pathOf("target", Target);
      const {
        NoCopy: noCopy,
        Subpath: subpath,
        DriverConfig: { Name: driver, Options: options = {} } = {},
      } = VolumeOptions ?? {};
      const hasOptions = Object.keys(options).length > 0 || isOnCeph({ driver });
      if (Source !== undefined) {
        return {
          name: Source,
          containerPath,
          mode: ReadOnly ? "RO" : "RW",
          ...omitUndefined({ noCopy, subpath }),
          ...storageOf({ name: Source, options, ...driverField(driver) }, recorded(Source)),
        };
      }
      if (hasOptions || subpath !== undefined)
        throw invalid(`the anonymous volume at ${Target} cannot have options or a subpath: name it`);
      if (container.ReadOnly)
        throw invalid(`the anonymous volume at ${Target} is not supported: name it, or use a tmpfs`);
      warn(`the anonymous volume at ${Target} is ignored: each task writes to its own file system`);
      return [];
    },
  );
}

function storageOf(mount: Omit<VolumeSpec, "labels">, recorded: VolumeSpec | undefined) {
  const given = parseVolumeOptions(mount);
  const known = Object.keys(mount.options).length > 0 ? given : parseVolumeOptions(recorded ?? mount);
  const driver = mount.driver ?? recorded?.driver;
  const size = (driver === undefined ? given : known).sizeMb;
  return omitUndefined({ size, driverOptions: known.driverOptions, driver });
}

/** Without a Test, the image's check applies. */
export function healthChecksOf(check: Healthcheck | undefined, warn: Warn): readonly object[] {
  const [kind, ...words] = check?.Test ?? [];
  if (check === undefined || isDeepZero(check) || kind === "NONE") return [];
  if (kind === undefined) {
    warn("Healthcheck is ignored without a Test: the image's HEALTHCHECK applies with its own settings");
    return [];
  }
  if ((kind !== "CMD" && kind !== "CMD-SHELL") || words.length === 0)
    throw invalid("Healthcheck.Test must be NONE, or CMD or CMD-SHELL with a command");
  const quote = (word: string) => `'${word.replaceAll("'", "'\\''")}'`;
  const intervalSeconds = secondsOf(check.Interval) ?? HEALTH_SECONDS_DEFAULT;
  return [
    {
      protocol: "COMMAND",
      command: { value: kind === "CMD" ? `exec ${words.map(quote).join(" ")}` : words.join(" ") },
      intervalSeconds,
      timeoutSeconds: secondsOf(check.Timeout) ?? HEALTH_SECONDS_DEFAULT,
      maxConsecutiveFailures: check.Retries ?? HEALTH_RETRIES_DEFAULT,
      // Docker's first check comes after one interval, so an earlier failure must not count.
      delaySeconds: 1,
      gracePeriodSeconds: Math.max(intervalSeconds, secondsOf(check.StartPeriod) ?? 0),
    },
  ];
}

/** An entry without `=` has no value to pass. */
export function environmentOf({ Env = [] }: ContainerSpec): Readonly<Record<string, string>> {
  const entries = Env.filter((entry) => entry.includes("=")).map((entry) => {
    const at = entry.indexOf("=");
    return [entry.slice(0, at), entry.slice(at + 1)];
  });
  return Object.fromEntries(entries);
}
