// Parses the query of a build request. Every parameter takes effect, is refused, or causes a warning.
import { posix } from "node:path";
import { isObject } from "../../../kernel/is-object.ts";
import { parseJson } from "../../../kernel/text/json.ts";
import { invalid } from "../http/errors.ts";
import { booleanParam, integerParam, textParam } from "../http/query.ts";
import { qualifiedTag } from "../images/names.ts";
import type { Variables } from "./words.ts";

export interface BuildOptions {
  /** Relative to the context. Undefined for the default names. */
  readonly dockerfile: string | undefined;
  /** Fully qualified. */
  readonly tags: readonly string[];
  readonly buildArgs: Variables;
  readonly labels: Variables;
  readonly target: string | undefined;
  readonly platform: string | undefined;
  readonly isQuiet: boolean;
  readonly usesCache: boolean;
  readonly alwaysPulls: boolean;
  /** The fields of the builder's HostConfig, which are validated like those of any container. */
  readonly hostConfig: Readonly<Record<string, unknown>>;
  readonly warnings: readonly string[];
}

const NUMBER_FIELDS = {
  memory: "Memory",
  memswap: "MemorySwap",
  shmsize: "ShmSize",
  cpushares: "CpuShares",
  cpuperiod: "CpuPeriod",
  cpuquota: "CpuQuota",
};
const TEXT_FIELDS = {
  cpusetcpus: "CpusetCpus",
  cpusetmems: "CpusetMems",
  cgroupparent: "CgroupParent",
  isolation: "Isolation",
  networkmode: "NetworkMode",
};
const REFUSED = {
  remote: "download the context and send it as an archive",
  outputs: "it needs buildx",
  securityopt: "the builder has a fixed security profile",
};
/** A build always removes its builder and adds one layer, which satisfies `forcerm` and `squash`. */
const KNOWN = new Set([
  ...["dockerfile", "t", "buildargs", "labels", "target", "platform", "q", "nocache", "pull", "version"],
  ...["extrahosts", "ulimits", "cachefrom", "rm", "forcerm", "squash"],
  ...Object.keys({ ...NUMBER_FIELDS, ...TEXT_FIELDS, ...REFUSED }),
]);

export function parseBuildOptions(query: URLSearchParams): BuildOptions {
  refuseUnsupported(query);
  return {
    dockerfile: dockerfilePath(textParam(query, "dockerfile")),
    tags: [...new Set(query.getAll("t").filter(Boolean).map(qualifiedTag))],
    buildArgs: mapParam(query, "buildargs"),
    labels: mapParam(query, "labels"),
    target: textParam(query, "target"),
    platform: textParam(query, "platform"),
    isQuiet: booleanParam(query, "q"),
    usesCache: !booleanParam(query, "nocache"),
    alwaysPulls: booleanParam(query, "pull"),
    hostConfig: hostConfigOf(query),
    warnings: warningsOf(query),
  };
}

/** Go clients send every parameter, with an empty value if it is unused. */
function isSet(query: URLSearchParams, name: string): boolean {
  return !["", "null", "[]", "{}"].includes(query.get(name) ?? "");
}

function refuseUnsupported(query: URLSearchParams): void {
  if ((textParam(query, "version") ?? "1") !== "1")
    throw invalid("version=2 is not supported: use buildx, or set DOCKER_BUILDKIT=0");
  for (const [name, advice] of Object.entries(REFUSED))
    if (isSet(query, name)) throw invalid(`the build option ${name} is not supported: ${advice}`);
}

function warningsOf(query: URLSearchParams): readonly string[] {
  const unknown = [...new Set(query.keys())].filter((name) => !KNOWN.has(name) && isSet(query, name));
  return [
    ...(isSet(query, "cachefrom") ? ["cachefrom is ignored: it needs buildx"] : []),
    ...(booleanParam(query, "rm", true)
      ? []
      : ["rm=false is ignored: a build has no intermediate containers"]),
    ...unknown.map((name) => `the unknown build option ${name} is ignored`),
  ];
}

function dockerfilePath(path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  const relative = posix.join(".", path);
  if (/^\.\.(?:\/|$)/.test(relative))
    throw invalid(`the Dockerfile (${path}) must be within the build context`);
  return relative;
}

function hostConfigOf(query: URLSearchParams): Readonly<Record<string, unknown>> {
  const fields = [
    ...Object.entries(NUMBER_FIELDS).map(([name, field]) => [field, integerParam(query, name)]),
    ...Object.entries(TEXT_FIELDS).map(([name, field]) => [field, textParam(query, name)]),
    ["ExtraHosts", isSet(query, "extrahosts") && query.getAll("extrahosts")],
    ["Ulimits", isSet(query, "ulimits") && jsonParam(query, "ulimits")],
  ];
  return Object.fromEntries(fields.filter(([, value]) => value && value !== "default"));
}

function jsonParam(query: URLSearchParams, name: string): unknown {
  const json = parseJson(query.get(name) || "null");
  if (json === undefined) throw invalid(`invalid value for ${name}: it is not JSON`);
  return json;
}

/** Sorted by name. A null value, which `--build-arg NAME` sends for an unset variable, leaves the default. */
function mapParam(query: URLSearchParams, name: string): Variables {
  const json = jsonParam(query, name) ?? {};
  const notAMap = invalid(`invalid value for ${name}: expected an object that maps names to strings`);
  if (!isObject(json)) throw notAMap;
  const entries = Object.entries(json).filter(([, value]) => value !== null);
  if (
    entries.some(
      ([key, value]) => typeof value === "object" || !/^[^=\0]+$/.test(key) || `${value}`.includes("\0"),
    )
  )
    throw notAMap;
  return new Map(
    entries.map(([key, value]) => [key, `${value}`] as const).sort(([a], [b]) => (a < b ? -1 : 1)),
  );
}
