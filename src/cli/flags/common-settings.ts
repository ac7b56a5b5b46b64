// Settings that several commands share.
import { InvalidArgumentError } from "commander";
import { parseDomain } from "../../host/config/domain.ts";
import { LOG_LEVELS } from "../../host/logging/levels.ts";
import { DEFAULT_PORTS, formatAddress, parseAddress, parseHost } from "../../kernel/address.ts";
import type { Result } from "../../kernel/result.ts";
import { type FlagsOf, type Setting, validated, wholeNumber, withoutHttps } from "./settings.ts";

export const DEFAULT_PORT = DEFAULT_PORTS.api;
export const parsePort = wholeNumber(0, 65_535);

/** Normalizes a master's API address to `host:port`. @throws InvalidArgumentError */
export function parseApiAddress(text: string): string {
  return formatAddress(argumentOf(parseAddress(text, DEFAULT_PORTS.api)));
}

/** Parses a value of a setting with `allowsHttps`. @throws InvalidArgumentError */
export function parseClientAddress(text: string, defaultPort: number): string {
  const bare = withoutHttps(text);
  return (bare === text ? "" : "https://") + formatAddress(argumentOf(parseAddress(bare, defaultPort)));
}

/** A hostname or IP address without a port. @throws InvalidArgumentError */
export function parseHostFlag(text: string): string {
  return argumentOf(parseHost(text));
}

/** @throws InvalidArgumentError with the result's error */
export function argumentOf<Value>(result: Result<Value, string>): Value {
  if (result.ok) return result.value;
  throw new InvalidArgumentError(`${result.error}.`);
}

export const logSettings = [
  {
    flags: "--log-level <level>",
    description: "minimum log level",
    default: "info",
    choices: LOG_LEVELS,
  },
  {
    flags: "--log-format <format>",
    description: "log format; json writes one object per line",
    default: process.stderr.isTTY ? "text" : "json",
    defaultText: "text on a terminal, otherwise json",
    choices: ["json", "text"],
  },
] as const satisfies readonly Setting[];

export function loggingOf({ logLevel, logFormat }: FlagsOf<typeof logSettings>, name: string) {
  return { level: logLevel, name, pretty: logFormat === "text" };
}

export const logFileSetting = {
  flags: "--external-log-file <path>",
  description:
    "file to which standard error is redirected; Tepui does not write it, but serves it through the API as the process log",
  defaultText: "none",
} as const satisfies Setting;

/** Shared by masters and agents. */
export const domainSetting = {
  flags: "--domain <json|file>",
  description:
    "fault domain of this host, as a file or as JSON such as " +
    '{"fault_domain":{"region":{"name":"eu"},"zone":{"name":"eu-1"}}}; agents outside the ' +
    "leading master's region are offered only to REGION_AWARE frameworks",
  defaultText: "none",
  file: "json",
  parse: (text) => validated(text, parseDomain),
} as const satisfies Setting;

/** Shared by masters and agents. */
export const allowedHostsSetting = {
  flags: "--allowed-hosts <names>",
  description:
    "additional hostnames that browsers may use as Host or Origin, such as " +
    "tepui.example.com,*.ops.example.com; other clients are not affected",
  separator: ",",
} as const satisfies Setting;

/** Shared by masters, agents and the services process. */
export const insecureApiSetting = {
  flags: "--insecure-api",
  description:
    "without authentication, serve every client, and allow a non-loopback --listen; any host that can reach the port and " +
    "any local user can then run commands in the cluster",
} as const satisfies Setting;

export const masterAddressesSetting = {
  flags: "--master <host:port>",
  description: "address of any master (default port 5050); separate several with commas or repeat the flag",
  default: [`127.0.0.1:${DEFAULT_PORT}`],
  defaultText: `127.0.0.1:${DEFAULT_PORT}`,
  separator: ",",
  parse: parseApiAddress,
} as const satisfies Setting;

/** For client commands, which authenticate with the user's saved login. */
export const mastersSetting = {
  ...masterAddressesSetting,
  isTargetCluster: true,
  allowsHttps: true,
  parse: (text) => parseClientAddress(text, DEFAULT_PORTS.api),
} as const satisfies Setting;

export const blockMetadataSetting = {
  flags: "--block-metadata-service",
  description:
    "block the cloud's metadata service for the whole machine, so that tasks cannot read the user data",
} as const satisfies Setting;
