// Validates the requests that create and upgrade a Kubernetes cluster, and fills in the defaults.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { DEFAULT_IMAGES } from "../../../contract/images/defaults.ts";
import {
  type Fields,
  list,
  optional,
  required,
  type Schema,
  text,
  withDefault,
} from "../../../contract/schema/combinators.ts";
import {
  anyValue,
  converted,
  explained,
  nullable,
  numeric,
  readRequest,
  shape,
  where,
} from "../../../contract/schema/requests.ts";
import { isSpecialUse, overlaps, parseCidr } from "../../../kernel/cidr.ts";
import {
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

/** Changing only these replaces no replica or node. */
const SCALING_FIELDS = ["replicas", "nodeIdleTimeoutMs", "minNodes", "addOns"];
const DEFAULTS = {
  replicas: 1,
  programs: { downloads: {} },
  pauseImage: DEFAULT_IMAGES.pause,
  nodeIdleTimeoutMs: 300_000,
} as const;
/** Ends below the ports that agents offer by default. */
const NODE_PORT_RANGE_DEFAULT = "30000-30999";
const DAY_MS = 86_400_000;

function matching(field: string, pattern: RegExp, expected: string): Schema<string> {
  const trimmed = converted(text(), (value) => (pattern.test(value.trim()) ? value.trim() : undefined));
  return explained(trimmed, `${field} must be ${expected}`);
}

function lowerCase(schema: Schema<string>): Schema<string> {
  return converted(schema, (value) => value.toLowerCase());
}

function wholeNumber(min: number, max: number, message: string): Schema<number> {
  return explained(
    where(numeric, (value) => Number.isInteger(value) && value >= min && value <= max),
    message,
  );
}

function section<Type extends object>(subject: string, fields: Fields<Type>): Schema<Type> {
  return shape(fields, {
    expected: `${subject} must be a JSON object`,
    unknown: (name, known) => `${subject} has the unknown field '${name}'; expecting ${known.join(", ")}`,
  });
}

/** An object with an optional field for each name. */
function sectionOf<Value>(
  subject: string,
  names: readonly string[],
  schemaOf: (name: string) => Schema<Value>,
) {
  const fields = Object.fromEntries(names.map((name) => [name, optional(schemaOf(name))]));
  return section(subject, fields as Fields<Readonly<Record<string, Value>>>);
}

function image(field: string): Schema<string> {
  return matching(field, /^\w[\w./:@-]{0,1023}$/, "an image name");
}

function download(program: string) {
  return section<{ uri: string; sha256: string }>(`The download of ${program}`, {
    uri: required(matching(`The uri of ${program}`, /^(https?|file):\/\/\S+$/, "an http, https or file URI")),
    sha256: required(
      lowerCase(matching(`The sha256 of ${program}`, /^[\da-f]{64}$/i, "64 hexadecimal digits")),
    ),
  });
}

function pem(field: string, parse: (pem: string) => unknown) {
  const isValid = (value: string): boolean => {
    try {
      parse(value);
      return true;
    } catch {
      return false;
    }
  };
  return optional(where(converted(anyValue, String), isValid, `${field} is not valid PEM`));
}

interface Changes
  extends Partial<
    Pick<ClusterSpec, "replicas" | "nodeIdleTimeoutMs" | "minNodes" | "programs" | "pauseImage">
  > {
  /** Null removes an add-on. */
  readonly addOns?: Readonly<Record<string, { readonly image?: string } | null>>;
}

const CHANGES: Fields<Changes> = {
  replicas: optional(
    explained(
      converted(numeric, (count) => ([1, 3] as const).find((each) => each === count)),
      "replicas must be 1 or 3",
    ),
  ),
  nodeIdleTimeoutMs: optional(
    wholeNumber(1_000, 7 * DAY_MS, "nodeIdleTimeoutMs must be between one second and 7 days"),
  ),
  minNodes: optional(
    wholeNumber(
      0,
      KUBERNETES_MIN_NODES_MAX,
      `minNodes must be a whole number from 0 to ${KUBERNETES_MIN_NODES_MAX} (KUBERNETES_MIN_NODES_MAX)`,
    ),
  ),
  addOns: optional(
    sectionOf("addOns", ADD_ONS, (name) =>
      nullable(
        section<{ image?: string }>(`addOns.${name}`, { image: optional(image(`The image of ${name}`)) }),
      ),
    ),
  ),
  programs: optional(
    section<ProgramSources>("programs", {
      directory: optional(matching("programs.directory", /^\/[^:\p{Cc}]*$/u, "an absolute path")),
      downloads: withDefault(
        sectionOf("programs.downloads", [...CONTROL_PLANE_PROGRAMS, ...NODE_PROGRAMS], download),
        {},
      ),
    }),
  ),
  pauseImage: optional(image("pauseImage")),
};

const NAME = where(
  lowerCase(
    matching(
      "name",
      /^[a-z]([a-z\d-]*[a-z\d])?$/i,
      "letters, digits and inner hyphens, starting with a letter",
    ),
  ),
  ({ length }) => length <= KUBERNETES_NAME_CHARACTERS_MAX,
  `name has more than ${KUBERNETES_NAME_CHARACTERS_MAX} characters (KUBERNETES_NAME_CHARACTERS_MAX)`,
);

const ETCD_SERVER = matching(
  "Each of etcd.servers",
  /^https?:\/\/[\w.:[\]-]+\/?$/,
  "a URL such as https://etcd:2379",
);
const ETCD_SERVERS: Schema<readonly string[]> = {
  read: (json, path, issues) =>
    explained(list(anyValue, { min: 1 }), "etcd.servers must be a list of URLs").read(json, path, issues) &&
    list(ETCD_SERVER).read(json, path, issues),
};
const ETCD = where(
  section<ExternalEtcd>("etcd", {
    servers: required(ETCD_SERVERS),
    ca: pem("etcd.ca", (value) => new X509Certificate(value)),
    cert: pem("etcd.cert", (value) => new X509Certificate(value)),
    key: pem("etcd.key", createPrivateKey),
  }),
  ({ cert, key }) => (cert === undefined) === (key === undefined),
  "etcd.cert and etcd.key must be given together",
);

const SERVICE_RANGES = "an IPv4 range such as 10.96.0.0/16, with a prefix length from 12 to 24";
const SERVICE_RANGE = where(
  matching("serviceRange", /\/(1[2-9]|2[0-4])$/, SERVICE_RANGES),
  (range) => parseCidr(range) !== null && !isSpecialUse(range),
  `serviceRange must be ${SERVICE_RANGES}`,
);

const PORT_RANGES = `a range of ports such as ${NODE_PORT_RANGE_DEFAULT}`;
const NODE_PORT_RANGE = converted(
  matching("nodePortRange", /^\d+-\d+$/, PORT_RANGES),
  (range) => {
    const [first = 0, last = 0] = range.split("-").map(Number);
    return first < 1 || first > last || last > 65_535 ? undefined : `${first}-${last}`;
  },
  `nodePortRange must be ${PORT_RANGES}`,
);

interface Creation extends Changes, Pick<ClusterSpec, "name" | "etcd" | "nodePortRange"> {
  readonly namespace?: string | null;
  readonly serviceRange?: string;
}

const UPGRADE = section<Changes>("The body", CHANGES);
const CREATE = section<Creation>("The body", {
  ...CHANGES,
  name: required(NAME),
  namespace: optional(nullable(lowerCase(matching("namespace", /^[\w-]+$/, "a name")))),
  etcd: optional(ETCD),
  serviceRange: optional(SERVICE_RANGE),
  nodePortRange: withDefault(NODE_PORT_RANGE, NODE_PORT_RANGE_DEFAULT),
});

/** @throws InvalidField */
export function parseCreateRequest(
  body: unknown,
  others: readonly ClusterSpec[],
  nowMs: number,
): ClusterSpec {
  const {
    name,
    namespace,
    etcd,
    serviceRange = freeServiceRange(others),
    nodePortRange,
    ...changes
  } = read(CREATE, body);
  const identity = { name, role: namespace ?? "*", createdAt: nowMs, generation: 1 };
  return withChanges(
    { ...identity, ...DEFAULTS, ...(etcd && { etcd }), serviceRange, nodePortRange },
    changes,
  );
}

/**
 * An upgrade starts a new generation even without fields, because the programs on the agents' PATH may have changed.
 * A request that only scales the cluster starts none, so that no pod is evicted.
 * @throws InvalidField
 */
export function parseUpgradeRequest(body: unknown, spec: ClusterSpec): ClusterSpec {
  const changes = read(UPGRADE, body);
  const names = Object.keys(changes);
  const isScaling = names.length > 0 && names.every((name) => SCALING_FIELDS.includes(name));
  return withChanges({ ...spec, generation: isScaling ? spec.generation : spec.generation + 1 }, changes);
}

function read<Value>(schema: Schema<Value>, body: unknown): Value {
  const result = readRequest(schema, body);
  if (result.ok) return result.value;
  throw new InvalidField(result.error);
}

function withChanges(spec: ClusterSpec, { addOns: wanted = {}, ...changes }: Changes): ClusterSpec {
  const { minNodes = 0, addOns: current = {}, ...rest } = { ...spec, ...changes };
  const addOns = ADD_ONS.flatMap((name) => {
    const addOn = name in wanted ? wanted[name] : current[name];
    return addOn == null
      ? []
      : [[name, { image: addOn.image ?? current[name]?.image ?? DEFAULT_IMAGES[name] }]];
  });
  return {
    ...rest,
    ...(minNodes > 0 && { minNodes }),
    ...(addOns.length > 0 && { addOns: Object.fromEntries(addOns) }),
  };
}

/** If there is none, the default is returned, and creating the cluster fails with the overlap. */
function freeServiceRange(others: readonly ClusterSpec[]): string {
  const ranges = Array.from({ length: KUBERNETES_CLUSTERS_MAX }, (_, i) => `10.${96 + i}.0.0/16`);
  const isFree = (range: string) => others.every(({ serviceRange }) => !overlaps(range, serviceRange));
  return ranges.find(isFree) ?? "10.96.0.0/16";
}
