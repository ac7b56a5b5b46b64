// Validates the requests that create and upgrade a Kubernetes cluster, and fills in the defaults.
import { createPrivateKey, X509Certificate } from "node:crypto";
import { isSpecialUse, overlaps, parseCidr } from "../../../kernel/cidr.ts";
import { isObject } from "../../../kernel/is-object.ts";
import {
  ADD_ON_IMAGES_DEFAULT,
  ADD_ONS,
  type ClusterSpec,
  CONTROL_PLANE_PROGRAMS,
  type ExternalEtcd,
  NODE_PROGRAMS,
  type ProgramSources,
} from "../model.ts";
import {
  KUBERNETES_CLUSTERS_MAX,
  KUBERNETES_MIN_NODES_MAX,
  KUBERNETES_NAME_CHARACTERS_MAX,
} from "./limits.ts";

export class InvalidField extends Error {}

type Fields = Readonly<Record<string, unknown>>;

/** Changing only these replaces no replica or node. */
const SCALING_FIELDS = ["replicas", "nodeIdleTimeoutMs", "minNodes", "addOns"];
const UPGRADE_FIELDS = [...SCALING_FIELDS, "programs", "pauseImage"];
const CREATE_FIELDS = [...UPGRADE_FIELDS, "name", "namespace", "etcd", "serviceRange", "nodePortRange"];
const DEFAULTS = {
  replicas: 1,
  programs: { downloads: {} },
  pauseImage: "registry.k8s.io/pause:3.10.1",
  nodeIdleTimeoutMs: 300_000,
} as const;
/** Ends below the ports that agents offer by default. */
const NODE_PORT_RANGE_DEFAULT = "30000-30999";
const DAY_MS = 86_400_000;

/** @throws InvalidField */
export function parseCreateRequest(
  body: unknown,
  others: readonly ClusterSpec[],
  nowMs: number,
): ClusterSpec {
  const fields = fieldsOf(body, "The body", CREATE_FIELDS);
  const { name, namespace = null, etcd, serviceRange, nodePortRange = NODE_PORT_RANGE_DEFAULT } = fields;
  return {
    name: parseName(name),
    role: namespace === null ? "*" : parseText(namespace, "namespace", /^[\w-]+$/, "a name").toLowerCase(),
    createdAt: nowMs,
    generation: 1,
    ...parseChangeable({ ...DEFAULTS, ...fields }),
    ...parseAddOns(fields.addOns, {}),
    ...(etcd === undefined ? {} : { etcd: parseEtcd(etcd) }),
    serviceRange: serviceRange === undefined ? freeServiceRange(others) : parseServiceRange(serviceRange),
    nodePortRange: parseNodePortRange(nodePortRange),
  };
}

/**
 * An upgrade starts a new generation even without fields, because the programs on the agents' PATH may have changed.
 * A request that only scales the cluster starts none, so that no pod is evicted.
 * @throws InvalidField
 */
export function parseUpgradeRequest(body: unknown, spec: ClusterSpec): ClusterSpec {
  const fields = fieldsOf(body, "The body", UPGRADE_FIELDS);
  const names = Object.keys(fields);
  const isScaling = names.length > 0 && names.every((name) => SCALING_FIELDS.includes(name));
  const generation = isScaling ? spec.generation : spec.generation + 1;
  const { minNodes: _, addOns = {}, ...rest } = spec;
  return {
    ...rest,
    ...parseChangeable({ ...spec, ...fields }),
    ...parseAddOns(fields.addOns, addOns),
    generation,
  };
}

function parseChangeable({ replicas, programs, pauseImage, nodeIdleTimeoutMs, minNodes = 0 }: Fields) {
  const [count, timeoutMs] = [toNumber(replicas), toNumber(nodeIdleTimeoutMs)];
  if (count !== 1 && count !== 3) throw new InvalidField("replicas must be 1 or 3");
  if (!(Number.isInteger(timeoutMs) && timeoutMs >= 1_000 && timeoutMs <= 7 * DAY_MS))
    throw new InvalidField("nodeIdleTimeoutMs must be between one second and 7 days");
  return {
    replicas: count,
    programs: parsePrograms(programs),
    pauseImage: parseImage(pauseImage, "pauseImage"),
    nodeIdleTimeoutMs: timeoutMs,
    ...parseMinNodes(minNodes),
  } as const;
}

function parseMinNodes(value: unknown): Pick<ClusterSpec, "minNodes"> {
  const minNodes = toNumber(value);
  if (Number.isInteger(minNodes) && minNodes >= 0 && minNodes <= KUBERNETES_MIN_NODES_MAX)
    return minNodes === 0 ? {} : { minNodes };
  throw new InvalidField(
    `minNodes must be a whole number from 0 to ${KUBERNETES_MIN_NODES_MAX} (KUBERNETES_MIN_NODES_MAX)`,
  );
}

function parseAddOns(
  value: unknown,
  current: NonNullable<ClusterSpec["addOns"]>,
): Pick<ClusterSpec, "addOns"> {
  const changes = fieldsOf(value === undefined ? {} : value, "addOns", ADD_ONS);
  const addOns = ADD_ONS.flatMap((name) => {
    const wanted = name in changes ? changes[name] : (current[name] ?? null);
    if (wanted === null) return [];
    const fallback = current[name]?.image ?? ADD_ON_IMAGES_DEFAULT[name];
    const { image = fallback } = fieldsOf(wanted, `addOns.${name}`, ["image"]);
    return [[name, { image: parseImage(image, `The image of ${name}`) }]];
  });
  return addOns.length === 0 ? {} : { addOns: Object.fromEntries(addOns) };
}

function parseImage(value: unknown, field: string): string {
  return parseText(value, field, /^\w[\w./:@-]{0,1023}$/, "an image name");
}

function parseName(value: unknown): string {
  const expected = "letters, digits and inner hyphens, starting with a letter";
  const name = parseText(value, "name", /^[a-z]([a-z\d-]*[a-z\d])?$/i, expected).toLowerCase();
  if (name.length <= KUBERNETES_NAME_CHARACTERS_MAX) return name;
  throw new InvalidField(
    `name has more than ${KUBERNETES_NAME_CHARACTERS_MAX} characters (KUBERNETES_NAME_CHARACTERS_MAX)`,
  );
}

function parsePrograms(value: unknown): ProgramSources {
  const { directory, downloads = {} } = fieldsOf(value, "programs", ["directory", "downloads"]);
  const sources = fieldsOf(downloads, "programs.downloads", [...CONTROL_PLANE_PROGRAMS, ...NODE_PROGRAMS]);
  return {
    ...(directory === undefined
      ? {}
      : { directory: parseText(directory, "programs.directory", /^\/[^:\p{Cc}]*$/u, "an absolute path") }),
    downloads: Object.fromEntries(
      Object.entries(sources).map(([program, source]) => [program, parseDownload(source, program)]),
    ),
  };
}

function parseDownload(value: unknown, program: string) {
  const { uri, sha256 } = fieldsOf(value, `The download of ${program}`, ["uri", "sha256"]);
  const checksum = parseText(sha256, `The sha256 of ${program}`, /^[\da-f]{64}$/i, "64 hexadecimal digits");
  return {
    uri: parseText(uri, `The uri of ${program}`, /^(https?|file):\/\/\S+$/, "an http, https or file URI"),
    sha256: checksum.toLowerCase(),
  };
}

function parseEtcd(value: unknown): ExternalEtcd {
  const { servers, ca, cert, key } = fieldsOf(value, "etcd", ["servers", "ca", "cert", "key"]);
  if (!Array.isArray(servers) || servers.length === 0)
    throw new InvalidField("etcd.servers must be a list of URLs");
  if ((cert === undefined) !== (key === undefined))
    throw new InvalidField("etcd.cert and etcd.key must be given together");
  const certificate = (pem: string) => new X509Certificate(pem);
  return {
    servers: servers.map((server) =>
      parseText(
        server,
        "Each of etcd.servers",
        /^https?:\/\/[\w.:[\]-]+\/?$/,
        "a URL such as https://etcd:2379",
      ),
    ),
    ...(ca === undefined ? {} : { ca: parsePem(ca, "etcd.ca", certificate) }),
    ...(cert === undefined ? {} : { cert: parsePem(cert, "etcd.cert", certificate) }),
    ...(key === undefined ? {} : { key: parsePem(key, "etcd.key", createPrivateKey) }),
  };
}

function parsePem(value: unknown, field: string, parse: (pem: string) => unknown): string {
  try {
    parse(String(value));
    return String(value);
  } catch {
    throw new InvalidField(`${field} is not valid PEM`);
  }
}

function parseServiceRange(value: unknown): string {
  const expected = "an IPv4 range such as 10.96.0.0/16, with a prefix length from 12 to 24";
  const range = parseText(value, "serviceRange", /\/(1[2-9]|2[0-4])$/, expected);
  if (parseCidr(range) === null || isSpecialUse(range))
    throw new InvalidField(`serviceRange must be ${expected}`);
  return range;
}

/** If there is none, the default is returned, and creating the cluster fails with the overlap. */
function freeServiceRange(others: readonly ClusterSpec[]): string {
  const ranges = Array.from({ length: KUBERNETES_CLUSTERS_MAX }, (_, i) => `10.${96 + i}.0.0/16`);
  const isFree = (range: string) => others.every(({ serviceRange }) => !overlaps(range, serviceRange));
  return ranges.find(isFree) ?? "10.96.0.0/16";
}

function parseNodePortRange(value: unknown): string {
  const expected = `a range of ports such as ${NODE_PORT_RANGE_DEFAULT}`;
  const [first = 0, last = 0] = parseText(value, "nodePortRange", /^\d+-\d+$/, expected)
    .split("-")
    .map(Number);
  if (first < 1 || first > last || last > 65_535) throw new InvalidField(`nodePortRange must be ${expected}`);
  return `${first}-${last}`;
}

function fieldsOf(value: unknown, subject: string, known: readonly string[]): Fields {
  if (!isObject(value)) throw new InvalidField(`${subject} must be a JSON object`);
  const unknown = Object.keys(value).find((name) => !known.includes(name));
  if (unknown === undefined) return value;
  throw new InvalidField(`${subject} has the unknown field '${unknown}'; expecting ${known.join(", ")}`);
}

function parseText(value: unknown, field: string, pattern: RegExp, expected: string): string {
  if (typeof value === "string" && pattern.test(value.trim())) return value.trim();
  throw new InvalidField(`${field} must be ${expected}`);
}

function toNumber(value: unknown): number {
  return typeof value === "number" || typeof value === "string" ? Number(value) : Number.NaN;
}
