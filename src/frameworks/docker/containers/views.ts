// Renders containers for inspect and for the list.

import type { Container, Health } from "../model.ts";
import { splitLink } from "../networks/model.ts";
import { endpointViews, networkSettingsOf } from "../networks/views.ts";
import { portListOf } from "../ports/views.ts";
import { mountViews } from "../uploads/mounts.ts";
import { redactMount } from "../volumes/model.ts";
import { nameOf } from "./request/config.ts";
import { zerosOf } from "./request/decode.ts";
import { CONFIG, DEVICE, DEVICE_REQUEST, HOST_CONFIG } from "./request/fields.ts";
import { redactLogOptions } from "./request/log-config.ts";
import { isRunning, statusText } from "./status.ts";
import { argvOf } from "./task.ts";

const CONFIG_DEFAULTS = zerosOf(CONFIG);
const HOST_CONFIG_DEFAULTS = {
  ...zerosOf(HOST_CONFIG),
  CgroupnsMode: "private",
  IpcMode: "private",
  ShmSize: 64 * 2 ** 20,
  Runtime: "runc",
};
const STORAGE_DRIVER = "overlayfs";
const REDACTED = "(redacted)";

export interface InspectOptions {
  readonly isRedacted: boolean;
  readonly execIds: readonly string[];
}

export function inspectView(container: Container, { isRedacted, execIds }: InspectOptions) {
  const { config, imageId } = container.definition;
  const [Path = "", ...Args] = argvOf(config);
  const Env = isRedacted ? (config.Env?.map((entry) => `${nameOf(entry)}=${REDACTED}`) ?? null) : config.Env;
  return {
    Id: container.id,
    Created: timeOf(container.createdAt),
    Path,
    Args,
    State: stateView(container, isRedacted),
    Image: imageId,
    // These files are on an agent, where the client cannot open them.
    ResolvConfPath: "",
    HostnamePath: "",
    HostsPath: "",
    LogPath: "",
    Name: `/${container.name}`,
    RestartCount: container.restartCount,
    Driver: STORAGE_DRIVER,
    Platform: "linux",
    MountLabel: "",
    ProcessLabel: "",
    AppArmorProfile: "",
    ExecIDs: execIds.length === 0 ? null : execIds,
    HostConfig: hostConfigView(container, isRedacted),
    GraphDriver: { Name: STORAGE_DRIVER, Data: { AgentID: container.layerAgentId ?? "" } },
    Mounts: mountViews(container.definition),
    Config: { ...CONFIG_DEFAULTS, ...config, Env },
    NetworkSettings: networkSettingsOf(container),
  };
}

function hostConfigView({ name, definition: { hostConfig, ignoredLog } }: Container, isRedacted: boolean) {
  const { Mounts, Links, Devices, DeviceRequests, LogConfig } = hostConfig;
  const options = { ...LogConfig?.Config, ...ignoredLog?.Config };
  return {
    ...HOST_CONFIG_DEFAULTS,
    ...hostConfig,
    ...(isRedacted && Mounts && { Mounts: Mounts.map(redactMount) }),
    Links: Links?.map((link) => linkView(name, link)) ?? null,
    Devices: Devices?.map((each) => ({ ...zerosOf(DEVICE), ...each })) ?? null,
    DeviceRequests: DeviceRequests?.map((each) => ({ ...zerosOf(DEVICE_REQUEST), ...each })) ?? null,
    LogConfig: {
      Type: LogConfig?.Type ?? "json-file",
      Config: isRedacted ? redactLogOptions(options) : options,
    },
  };
}

function linkView(container: string, link: string): string {
  const { target, alias } = splitLink(link);
  return `/${target}:/${container}/${alias}`;
}

export function summaryView(container: Container, now: number) {
  const { config, hostConfig, imageId } = container.definition;
  return {
    Id: container.id,
    Names: [`/${container.name}`],
    Image: config.Image,
    ImageID: imageId,
    Command: argvOf(config)
      .map((word, index) => (index > 0 && word.includes(" ") ? `'${word}'` : word))
      .join(" "),
    Created: Math.floor(container.createdAt / 1_000),
    Ports: portListOf(container),
    Labels: config.Labels,
    State: container.status,
    Status: statusText(container, now),
    HostConfig: { NetworkMode: hostConfig.NetworkMode },
    NetworkSettings: { Networks: endpointViews(container, { withNames: false }) },
    Mounts: mountViews(container.definition),
  };
}

function stateView(container: Container, isRedacted: boolean) {
  const { status, health } = container;
  return {
    Status: status,
    Running: isRunning(container),
    Paused: status === "paused",
    Restarting: status === "restarting",
    OOMKilled: container.isOomKilled,
    Dead: status === "dead",
    Pid: status === "running" || status === "paused" ? (container.runs.at(-1)?.pid ?? 0) : 0,
    ExitCode: container.exitCode,
    Error: container.error,
    StartedAt: timeOf(container.startedAt),
    FinishedAt: timeOf(container.finishedAt),
    ...(health === undefined ? {} : { Health: healthView(health, isRedacted) }),
  };
}

/** Viewers may not read a container's output. */
function healthView({ status, failingStreak, log }: Health, isRedacted: boolean) {
  const Log = log.map(({ start, end, exitCode, output }) => ({
    Start: timeOf(start),
    End: timeOf(end),
    ExitCode: exitCode,
    Output: isRedacted ? REDACTED : output,
  }));
  return { Status: status, FailingStreak: failingStreak, Log };
}

/** An unset time is Go's zero time. */
function timeOf(ms: number | undefined): string {
  return ms === undefined ? "0001-01-01T00:00:00Z" : new Date(ms).toISOString();
}
