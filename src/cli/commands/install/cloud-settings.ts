// Settings of the commands that generate cloud-init user data: `tepui setup` and `tepui agents invite`.
import { InvalidArgumentError } from "commander";
import type { BootPlan, InstallOptions } from "../../../host/setup/boot-script.ts";
import { type FlagsOf, type Setting, wholeNumber } from "../../flags/settings.ts";

const HOURS_MAX = 24 * 30;
const NO_PROXY = "none";

export const hoursSetting = {
  flags: "--hours <number>",
  description: "how long the invitation is valid; agents that have already joined are not affected",
  default: 24,
  parse: wholeNumber(1, HOURS_MAX),
} as const satisfies Setting;

export const installSettings = [
  {
    flags: "--package <url|path>",
    description:
      "the .deb or tarball that the user data installs: an https URL, or an absolute path on the image",
    defaultText: "none; the image must have Tepui",
    parse: parsePackage,
  },
  {
    flags: "--package-sha256 <checksum>",
    description: "SHA-256 checksum of the package; required with a URL",
    parse: parseChecksum,
  },
  {
    flags: "--proxy <url>",
    description: "HTTP proxy through which the machines download packages and images, or none",
    variable: "TEPUI_MACHINE_PROXY",
    parse: parseProxy,
  },
  {
    flags: "--proxy-exceptions <list>",
    description: "comma-separated hosts, domains and subnets that bypass the proxy, as in NO_PROXY",
    parse: parseExceptions,
  },
] as const satisfies readonly Setting[];

export type InstallFlags = FlagsOf<typeof installSettings>;

export const cloudInitSettings = [
  { flags: "--cloud-init", description: "print cloud-init user data that joins a machine at its first boot" },
  ...installSettings,
] as const satisfies readonly Setting[];

export type CloudInitFlags = FlagsOf<typeof cloudInitSettings>;

/** Checks the flags before an invitation is created. The function returns undefined without --cloud-init. */
export function userDataFor(flags: CloudInitFlags) {
  const install = toInstallOptions(flags);
  if (flags.cloudInit !== true && Object.keys(install).length > 0)
    throw new Error("--package and --proxy require --cloud-init");
  return async (masters: readonly string[], agent: NonNullable<BootPlan["agent"]>) =>
    flags.cloudInit === true
      ? (await import("../../../host/setup/user-data.ts")).userData({ masters, install, agent })
      : undefined;
}

/** Omits what the flags leave unset. @throws Error if the package and its checksum do not go together */
export function toInstallOptions({
  package: source,
  packageSha256: sha256,
  proxy,
  proxyExceptions,
}: InstallFlags): InstallOptions {
  if (source === undefined && sha256 !== undefined) throw new Error("--package-sha256 requires --package");
  if (source?.startsWith("/") === false && sha256 === undefined)
    throw new Error("a --package URL requires --package-sha256: compute it with sha256sum");
  return {
    ...(source !== undefined && { package: { source, sha256: sha256 ?? null } }),
    ...(proxy !== undefined && { proxy: proxy === NO_PROXY ? null : proxy }),
    ...(proxyExceptions !== undefined && { proxyExceptions }),
  };
}

function parsePackage(text: string): string {
  const source = text.trim();
  if (/\.rpm$/i.test(source)) throw new InvalidArgumentError("Tepui has no RPM package: use the tarball.");
  if (source.startsWith("/")) return source;
  if (URL.canParse(source) && new URL(source).protocol === "https:") return new URL(source).href;
  throw new InvalidArgumentError("It must be an https URL, or an absolute path on the machines' image.");
}

/** Also accepts a line of sha256sum's output. */
function parseChecksum(text: string): string {
  const checksum = /^(?:sha256:)?([0-9a-f]{64})(?:\s|$)/.exec(text.trim().toLowerCase())?.[1];
  if (checksum === undefined) throw new InvalidArgumentError("It must be 64 hexadecimal digits.");
  return checksum;
}

function parseProxy(text: string): string {
  const url = text.trim();
  if (url === "" || url.toLowerCase() === NO_PROXY) return NO_PROXY;
  if (/^https?:\/\/[^\s']+$/i.test(url) && URL.canParse(url)) return url;
  throw new InvalidArgumentError(
    "It must be a URL such as http://proxy.example.com:3128. In a password, percent-encode # / ? @, quotes and spaces.",
  );
}

function parseExceptions(text: string): readonly string[] {
  const entries = text.split(/[\s,]+/).filter((entry) => entry !== "");
  if (entries.every((entry) => /^[\w.*:/[\]-]+$/.test(entry))) return entries;
  throw new InvalidArgumentError("It must be a list such as .corp,registry.example.com,10.0.0.0/8.");
}
