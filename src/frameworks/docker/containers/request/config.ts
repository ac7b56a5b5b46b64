// Validates the Config of a create request, and completes it with the image's.
import { posix } from "node:path";
import { HOSTNAME } from "../../../../contract/container-options/hostname.ts";
import { parseSignal } from "../../../../contract/container-options/signals.ts";
import type { ResolvedImage } from "../../engine.ts";
import { invalid } from "../../http/errors.ts";
import type { ContainerConfig, HealthConfig } from "../api-types.ts";

type Requested = Partial<ContainerConfig>;

const NS_PER_MS = 1_000_000;
const HEALTH_DURATIONS = ["Interval", "Timeout", "StartPeriod", "StartInterval"] as const;

export function validateConfig({ WorkingDir, StopSignal, Hostname, Env, Healthcheck = {} }: Requested): void {
  if (WorkingDir !== undefined && !WorkingDir.startsWith("/"))
    throw invalid(`the working directory '${WorkingDir}' is invalid, it needs to be an absolute path`);
  if (StopSignal !== undefined && parseSignal(StopSignal) === undefined)
    throw invalid(`invalid signal: ${StopSignal}`);
  if (Hostname !== undefined && !HOSTNAME.test(Hostname))
    throw invalid(
      `invalid Hostname '${Hostname}': use up to 64 letters, digits, dots, dashes and underscores`,
    );
  const variable = Env?.find((entry) => nameOf(entry) === "");
  if (variable !== undefined) throw invalid(`invalid environment variable: ${variable}`);
  const short = HEALTH_DURATIONS.find((name) => (Healthcheck[name] ?? NS_PER_MS) < NS_PER_MS);
  if (short !== undefined) throw invalid(`${short} in Healthcheck cannot be less than 1ms`);
  if ((Healthcheck.Retries ?? 0) < 0) throw invalid("Retries in Healthcheck cannot be negative");
}

/** @param hostname the default */
export function mergeConfig(
  given: Requested,
  image: ResolvedImage["config"],
  hostname: string,
): ContainerConfig {
  const ports = { ...image.ExposedPorts, ...given.ExposedPorts };
  const volumes = { ...image.Volumes, ...given.Volumes };
  const health = mergeHealth(given.Healthcheck, image.Healthcheck);
  const signal = given.StopSignal ?? image.StopSignal;
  const workingDir = given.WorkingDir ?? image.WorkingDir;
  return {
    Hostname: hostname,
    User: image.User ?? "",
    Tty: false,
    OpenStdin: false,
    StdinOnce: false,
    Image: "",
    ...given,
    ...mergeCommand(given, image),
    WorkingDir: workingDir ? posix.resolve("/", workingDir) : "",
    Env: mergeEnvironment(given.Env ?? [], image.Env ?? []),
    Labels: { ...image.Labels, ...given.Labels },
    ...(Object.keys(ports).length === 0 ? {} : { ExposedPorts: ports }),
    ...(Object.keys(volumes).length === 0 ? {} : { Volumes: volumes }),
    ...(health === undefined ? {} : { Healthcheck: health }),
    ...(signal ? { StopSignal: signal } : {}),
  };
}

/** An entrypoint in the request discards the image's command. `[]` and `[""]` remove the image's entrypoint. */
function mergeCommand(given: Requested, image: Requested): Pick<ContainerConfig, "Cmd" | "Entrypoint"> {
  const Cmd = given.Cmd ?? (given.Entrypoint?.length ? null : (image.Cmd ?? null));
  const entrypoint = given.Entrypoint ?? image.Entrypoint ?? null;
  const Entrypoint = entrypoint?.join(" ") || given.Entrypoint?.length === 0 ? entrypoint : null;
  if (!(Entrypoint?.[0] ?? Cmd?.[0])) throw invalid("no command specified");
  return { Cmd, Entrypoint };
}

function mergeEnvironment(given: readonly string[], image: readonly string[]): readonly string[] | null {
  const names = new Set(given.map(nameOf));
  const merged = [...given, ...image.filter((entry) => !names.has(nameOf(entry)))];
  return merged.length === 0 ? null : merged;
}

export function nameOf(variable: string): string {
  return variable.split("=", 1)[0] ?? "";
}

function mergeHealth(given: HealthConfig | undefined, image: HealthConfig | undefined) {
  return given === undefined && !image ? undefined : { ...image, ...given };
}
