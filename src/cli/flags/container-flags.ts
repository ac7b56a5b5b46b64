// Container flags with Docker's names and syntax. They reach the agent as Docker parameters.

import { InvalidArgumentError } from "commander";
import { configFileVolume } from "../../contract/config-file.ts";
import { parameterVolume, type VolumeRequest, validateVolumeName } from "../../contract/named-volumes.ts";
import type { ContainerInfo, Parameter } from "../../contract/types.ts";
import type { TerminalWindow } from "../../frameworks/sdk/agent/process-io.ts";
import type { TaskRequest } from "../../frameworks/sdk/index.ts";
import { expectedOptionValue, volumesFromOptions } from "../../host/containers/docker-options.ts";
import { BYTES_PER_MB, parseBytes, parseMegabytes } from "../../kernel/text/sizes.ts";
import { configFileSetting } from "./config-files.ts";
import { gpuSettings } from "./gpu-flags.ts";
import { poolSetting } from "./pool-flags.ts";
import { longName } from "./setting-values.ts";
import { type FlagsOf, repeatable, type Setting } from "./settings.ts";

export const envSetting = {
  flags: "-e, --env <variable>",
  description: "set an environment variable as NAME=value, or NAME to copy its local value; repeatable",
  parse: repeatable(variable),
} as const satisfies Setting;

export const containerSettings = [
  ...gpuSettings,
  poolSetting,
  {
    flags: "-v, --volume <mount>",
    description:
      "mount a named volume as NAME:/container/path, or an agent path as /host/path:/container/path; append :ro for read-only; repeatable",
    parse: repeatable(parseVolume),
  },
  {
    flags: "--volume-driver <driver>",
    description: "rbd keeps the named volumes on Ceph",
    parse: parseVolumeDriver,
  },
  configFileSetting,
  envSetting,
  {
    ...parameterSetting("--hostname <name>", "hostname of the container"),
    variable: "TEPUI_CONTAINER_HOSTNAME",
  },
  { flags: "--pull", description: "check the registry for a newer image, even if the agent has this tag" },
  parameterSetting("-w, --workdir <path>", "working directory in the container"),
  parameterSetting("--entrypoint <program>", "program to run; the command becomes its arguments"),
  parameterSetting(
    "--stop-signal <signal>",
    "signal that stops the container, instead of the image's STOPSIGNAL",
  ),
  parameterSetting("--shm-size <size>", "size of /dev/shm, such as 2G, instead of the memory limit"),
  repeatableSetting(
    "--ulimit <limit>",
    "set a resource limit as NAME=SOFT[:HARD], such as memlock=-1 for unlimited",
  ),
  repeatableSetting("--cap-add <capability>", "add a Linux capability"),
  repeatableSetting("--cap-drop <capability>", "drop a Linux capability"),
  repeatableSetting("--security-opt <option>", "set a security option, such as seccomp=user-namespaces"),
  repeatableSetting("--device <device>", "expose a host device to the container"),
  repeatableSetting("--log-opt <option>", "limit the retained output with max-size=10m or max-file=5"),
  { flags: "--privileged", description: "give the container full privileges on the host" },
  {
    flags: "--memory-limit <size>",
    description: 'hard memory limit, such as "512m" or "2g"; may be higher than --mem',
    parse: parseMemoryLimit,
  },
] as const satisfies readonly Setting[];

export type ContainerFlags = FlagsOf<typeof containerSettings> & { readonly image?: string };

/** Returns an error message if a container-only flag is used without an image, otherwise null. */
export function validateContainerFlags(flags: ContainerFlags): string | null {
  if (flags.gpuType !== undefined && !flags.gpus) return "--gpu-type requires --gpus";
  if (flags.image === undefined && flags.pull === true) return "--pull requires --image";
  if (flags.volumeDriver === "rbd" && toNamedVolumes(flags).length === 0)
    return "--volume-driver requires -v NAME:PATH";
  const [first] = toDockerParameters(flags);
  if (flags.image !== undefined || (first === undefined && flags.privileged !== true)) return null;
  return `--${first?.key ?? "privileged"} requires --image`;
}

/** @param window the size of the task's terminal; null for no terminal */
export function toContainerFields(
  flags: ContainerFlags,
  window: TerminalWindow | null = null,
  hasInput = false,
): Pick<TaskRequest, "container" | "environment" | "limits"> {
  const environment = Object.fromEntries((flags.env ?? []).map(splitVariable));
  const { memoryLimit } = flags;
  const terminal = window === null ? {} : { tty_info: { window_size: window } };
  const container = { ...withConfigFiles(toContainerInfo(flags, hasInput), flags), ...terminal };
  return {
    ...(Object.keys(container).length === 0 ? {} : { container }),
    ...(Object.keys(environment).length === 0 ? {} : { environment }),
    ...(memoryLimit === undefined ? {} : { limits: { mem: { value: memoryLimit } } }),
  };
}

function withConfigFiles(
  info: Partial<ContainerInfo>,
  { configFile = [] }: ContainerFlags,
): Partial<ContainerInfo> {
  const files = configFile.map(({ content, encoding, ...options }) =>
    configFileVolume(options, { type: "VALUE", value: { data: Buffer.from(content, encoding ?? "utf8") } }),
  );
  return files.length === 0 ? info : { ...info, volumes: [...(info.volumes ?? []), ...files] };
}

function toContainerInfo(flags: ContainerFlags, hasInput: boolean): Partial<ContainerInfo> {
  const { image, hostname, volume = [], privileged = false } = flags;
  const mounts = volume
    .map((value) => ({ key: "volume", value }))
    .filter((each) => parameterVolume(each) === null);
  const named = hostname === undefined ? {} : { hostname };
  if (image === undefined)
    return { ...named, ...(mounts.length === 0 ? {} : { volumes: volumesFromOptions(mounts) }) };
  const parameters = [
    ...mounts,
    ...toDockerParameters(flags),
    ...(hasInput ? [{ key: "interactive", value: "true" }] : []),
  ];
  if (parameters.length === 0 && !privileged && flags.pull !== true) return named;
  const pull = flags.pull === true ? { force_pull_image: true } : {};
  return { ...named, docker: { image, ...pull, ...(privileged ? { privileged } : {}), parameters } };
}

export function toNamedVolumes({
  volume = [],
  volumeDriver: driver,
}: ContainerFlags): readonly VolumeRequest[] {
  const requests = volume.flatMap((value) => parameterVolume({ key: "volume", value }) ?? []);
  return driver === "rbd" ? requests.map((each) => ({ ...each, driver })) : requests;
}

export function parseVolumeDriver(text: string): "local" | "rbd" {
  const driver = text.trim().toLowerCase();
  if (driver === "local" || driver === "rbd") return driver;
  throw new InvalidArgumentError(
    "It must be local or rbd. CSI, Cinder and Docker's volume plugins are not supported.",
  );
}

/** As in Docker, a source that does not start with a slash is the name of a volume. */
export function parseVolume(text: string): string {
  const named = parameterVolume({ key: "volume", value: text });
  const error = named === null ? null : validateVolumeName(named.name);
  if (error !== null) throw new InvalidArgumentError(`${error}.`);
  return named === null ? parseParameter("volume", text) : text.trim();
}

/** The parameters that require an image. */
function toDockerParameters(flags: ContainerFlags): readonly Parameter[] {
  const byKey = {
    workdir: flags.workdir,
    entrypoint: flags.entrypoint,
    "stop-signal": flags.stopSignal,
    "shm-size": flags.shmSize,
    ulimit: flags.ulimit,
    "cap-add": flags.capAdd,
    "cap-drop": flags.capDrop,
    "security-opt": flags.securityOpt,
    device: flags.device,
    "log-opt": flags.logOpt,
  };
  return Object.entries(byKey).flatMap(([key, values = []]) =>
    [values].flat().map((value) => ({ key, value })),
  );
}

function splitVariable(variable: string): readonly [name: string, value: string] {
  const [name = ""] = variable.split("=", 1);
  return [name, variable.slice(name.length + 1)];
}

/** The flag has the name of its Docker parameter. */
function parameterSetting<Flags extends string>(flags: Flags, description: string) {
  const key = longName({ flags, description });
  return { flags, description, parse: (text: string) => parseParameter(key, text) };
}

function repeatableSetting<Flags extends string>(flags: Flags, description: string) {
  const setting = parameterSetting(flags, `${description}; repeatable`);
  return { ...setting, parse: repeatable(setting.parse) };
}

/** Validates the value with the agent's own rules. */
function parseParameter(key: string, value: string): string {
  const expected = expectedOptionValue({ key, value });
  if (expected !== null) throw new InvalidArgumentError(`It must be ${expected}.`);
  return value.trim();
}

function variable(text: string): string {
  const [name = ""] = text.split("=", 1);
  if (name.trim() === "") throw new InvalidArgumentError("It must be NAME=value.");
  if (name !== text) return text;
  const value = process.env[name];
  if (value === undefined) throw new InvalidArgumentError(`The environment variable ${name} is not set.`);
  return `${name}=${value}`;
}

function parseMemoryLimit(text: string): number {
  const size = parseMegabytes(text) ?? 0;
  const isRoundedUp = /[a-z]/i.test(text) && (parseBytes(text) ?? 0) < BYTES_PER_MB;
  if (size < 1 || isRoundedUp)
    throw new InvalidArgumentError('It must be a size of at least 1 MB, such as "512m".');
  return Math.ceil(size);
}
