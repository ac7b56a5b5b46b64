// Validation rules shared by apps and pods. The messages are Marathon's, because scripts match on them.

import { validateRole as validateRoleName } from "../../../../contract/role-names.ts";
import { hasPathSegments, lastSegment } from "../../../shared/definitions/paths.ts";
import type { Constraint, LinuxInfo, Network, PathId, Secrets } from "../../../shared/definitions/types.ts";
import {
  atMost,
  formatDouble,
  isValidRegex,
  regexLengthError,
  type Violations,
  when,
} from "../../../shared/definitions/violations.ts";
import { SERVICE_PATH_CHARACTERS_MAX, SERVICE_PATH_LEVELS_MAX } from "../limits.ts";
import type { DefinitionSettings, Feature } from "../settings.ts";
import type { EnvVars, ResourceLimit, ResourceLimits, UnreachableStrategy } from "../types.ts";
import type { Roles } from "./roles.ts";

export function hasDuplicates(values: readonly unknown[]): boolean {
  return new Set(values).size < values.length;
}

export function* requireFeature(feature: Feature, path: string, settings: DefinitionSettings): Violations {
  const missing = `Feature ${feature} is not enabled. Enable with --enable_features ${feature})`;
  yield* when(!settings.features.has(feature), path, missing);
}

/** @param secret the name of one of the definition's `secrets` */
export function* validatePullSecret(
  path: string,
  secret: string,
  secrets: Secrets,
  settings: DefinitionSettings,
): Violations {
  yield* requireFeature("secrets", path, settings);
  yield* when(!Object.hasOwn(secrets, secret), path, "pullConfig.secret must refer to an existing secret");
}

const segmentPattern =
  "^(([a-z0-9]|[a-z0-9][a-z0-9\\-]*[a-z0-9])\\.)*([a-z0-9]|[a-z0-9][a-z0-9\\-]*[a-z0-9])|(\\.|\\.\\.)$";
/** These would be ambiguous in the REST API's paths. */
const reserved = ["restart", "tasks", "versions", ".", ".."];

export function* validateId(id: PathId): Violations {
  yield* atMost(id.length, "", "characters", { SERVICE_PATH_CHARACTERS_MAX });
  yield* atMost(id.split("/").length - 1, "", "levels", { SERVICE_PATH_LEVELS_MAX });
  yield* when(!hasPathSegments(id), "", `must fully match regular expression '${segmentPattern}'`);
  const isReserved = reserved.includes(lastSegment(id) ?? "");
  yield* when(
    isReserved,
    "",
    `must not end with any of the following reserved keywords: ${reserved.join(", ")}`,
  );
}

export function* validateNetworks(
  networks: readonly Network[] = [],
  settings: DefinitionSettings,
): Violations {
  const withMode = (mode: Network["mode"]) => networks.filter((network) => network.mode === mode);
  const host = withMode("host");
  const bridge = withMode("container/bridge");
  const container = withMode("container");
  const names = networks.flatMap(({ name }) => name ?? []);
  const hasNamedHost = host.some(
    ({ name, labels }) => name !== undefined || Object.keys(labels ?? {}).length > 0,
  );
  const unnamed = container.filter(({ name }) => name === undefined);
  const kinds = [host, bridge, container].filter((some) => some.length > 0).length;
  yield* when(hasNamedHost, "", "Host networks may not have names or labels");
  yield* when(
    bridge.some(({ name }) => name !== undefined),
    "",
    "Bridge networks may not have names",
  );
  yield* when(hasDuplicates(names) || unnamed.length > 1, "", "Duplicate networks are not allowed");
  yield* when(
    kinds > 1 || host.length > 1 || bridge.length > 1,
    "",
    "May specify a single host network, single bridge network, or else 1-to-n container networks",
  );
  yield* when(
    unnamed.length > 0 && settings.defaultNetworkName === undefined,
    "",
    "Network name must be specified when container network is selected.",
  );
}

export function* validateEnvironment(
  environment: EnvVars = {},
  secrets: Secrets = {},
  settings: DefinitionSettings,
): Violations {
  const references = Object.entries(environment).flatMap(([name, value]) =>
    typeof value === "string" ? [] : [{ name, secret: value.secret }],
  );
  yield* when(Object.hasOwn(environment, ""), "", "must not be empty");
  yield* when(
    references.length > 0 && !settings.features.has("secrets"),
    "",
    "use of secret-references in the environment requires the secrets feature to be enabled",
  );
  for (const { name, secret } of references) {
    yield* when(!Object.hasOwn(secrets, secret), `/${name}/secret`, "references an undefined secret");
  }
}

/** DC/OS runs Marathon with this role, so definitions from DC/OS use it without further setup. */
const PUBLIC_ROLE = "slave_public";
const PUBLIC_ROLE_HINT =
  `DC/OS reserves its public agents for ${PUBLIC_ROLE}: start tepui services with --mesos-role ${PUBLIC_ROLE} and ` +
  `reserve agent resources for that role, as in --resources 'cpus(${PUBLIC_ROLE}):4', or remove the field`;

export function* validateRole(role: string, { allowed, namespace }: Roles): Violations {
  if (namespace !== undefined && role.startsWith(`${namespace}/`)) {
    const error = validateRoleName(role);
    if (error !== null) yield { path: "/role", error };
    return;
  }
  yield* when(role === PUBLIC_ROLE && !allowed.has(role), "/role", PUBLIC_ROLE_HINT);
  yield* when(!allowed.has(role), "/role", `got ${role}, expected one of: [${[...allowed].join(", ")}]`);
}

/** Validates the role of a run spec with persistent volumes, which are reserved for that role. */
export function* validateResidentRole(
  kind: "app" | "pod",
  role: string,
  { force, previous }: Roles,
): Violations {
  yield* when(role === "*", "/role", `Resident ${kind}s cannot have the role *`);
  yield* when(
    previous !== undefined && previous !== role && !force,
    "/role",
    "It is not possible to change the role for existing reservations. If you proceed with this change, all existing " +
      `instances will continue to run under the previous role, ${previous}. Only new instances will be ` +
      `allocated with the new role, ${role}. In order to continue, retry your request with ?force=true`,
  );
}

/** An unreachable instance must become inactive before it is expunged. */
export function* validateUnreachableStrategy(
  path: string,
  strategy: UnreachableStrategy | undefined,
): Violations {
  if (strategy === undefined || strategy === "disabled") return;
  const { expungeAfterSeconds: expunge = 0, inactiveAfterSeconds: inactive = 0 } = strategy;
  yield* when(
    inactive > expunge,
    `${path}/inactiveAfterSeconds`,
    `inactiveAfterSeconds (${inactive}) must be less or equal to expungeAfterSeconds, which is ${expunge}`,
  );
}

export function* validateAcceptedRoles(
  kind: "app" | "pod",
  accepted: readonly string[] | undefined,
  isResident: boolean,
  role: string,
): Violations {
  const allowed = [...new Set(["*", role])].sort();
  yield* when(
    accepted?.some((each) => !allowed.includes(each)) === true,
    "",
    `acceptedResourceRoles can only contain ${allowed.join(" and ")}`,
  );
  yield* when(role !== PUBLIC_ROLE && accepted?.includes(PUBLIC_ROLE) === true, "", PUBLIC_ROLE_HINT);
  yield* when(
    isResident && accepted !== undefined && accepted.join() !== "*",
    "",
    `A resident ${kind} must have \`acceptedResourceRoles = ["*"]\`.`,
  );
}

export function* validateResourceLimits(limits: ResourceLimits = {}, cpus: number, mem: number): Violations {
  yield* when(isLess(limits.cpus, cpus), "/cpus", tooSmall(cpus));
  yield* when(isLess(limits.mem, mem), "/mem", tooSmall(mem));
}

function isLess(limit: ResourceLimit | undefined, request: number): boolean {
  return typeof limit === "number" && limit < request;
}

function tooSmall(request: number): string {
  return `resource limit must be greater than or equal to requested resource (${formatDouble(request)})`;
}

/** Returns the error message, or undefined if the constraint is valid. */
export function constraintError({ fieldName, operator, value }: Constraint): string | undefined {
  if (fieldName === "") return "missing field for constraint declaration";
  const isNumber = value !== undefined && /^[-+]?\d+$/.test(value);
  switch (operator) {
    case "UNIQUE":
      return value === undefined ? undefined : "UNIQUE does not accept a value";
    case "CLUSTER":
      return undefined;
    case "GROUP_BY":
      return value === undefined || isNumber
        ? undefined
        : "GROUP BY must define an integer value or else no value at all";
    case "MAX_PER":
      return isNumber ? undefined : "MAX_PER requires an integer value";
    case "LIKE":
    case "UNLIKE":
      if (value === undefined) return "LIKE and UNLIKE require a non-empty, regular expression value";
      return (
        regexLengthError(value) ?? (isValidRegex(value) ? undefined : "is not a valid regular expression")
      );
    case "IS":
      return /^[a-zA-Z0-9_/.-]*$/.test(value ?? "")
        ? undefined
        : "IS only supports Mesos text and float values (see http://mesos.apache.org/documentation/latest/attributes-resources/)";
  }
}

export function* validateLinuxInfo({ seccomp, ipcInfo }: LinuxInfo = {}): Violations {
  const hasProfile = seccomp?.profileName !== undefined;
  yield* when(
    hasProfile && seccomp.unconfined,
    "/seccomp",
    "Seccomp unconfined can NOT be true when Profile is defined",
  );
  yield* when(
    seccomp !== undefined && !hasProfile && !seccomp.unconfined,
    "/seccomp",
    "Seccomp unconfined must be true when Profile is NOT defined",
  );
  yield* when(
    ipcInfo?.mode === "SHARE_PARENT" && ipcInfo.shmSize !== undefined,
    "/ipcInfo",
    "ipcInfo shmSize can NOT be set when mode is SHARE_PARENT",
  );
}

export function isUri(text: string): boolean {
  return !/[\s<>"{}|\\^`]|%(?![0-9a-fA-F]{2})/.test(text) && text !== "" && !text.startsWith(":");
}
