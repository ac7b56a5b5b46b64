// Parses and validates the bodies of namespace requests. Checks that need the cluster's state are left to `decide`.

import {
  formatMember,
  isMemberRole,
  MEMBER_ROLES,
  type NamespaceMember,
  parseMember,
} from "../../../../access/namespaces.ts";
import { parsePolicyChanges } from "../../../../access/policy-rules.ts";
import { parseCapability } from "../../../../contract/container-options/capabilities.ts";
import type { ResourceAmounts } from "../../../../contract/namespace-listing.ts";
import {
  bool,
  dictionary,
  list,
  optional,
  required,
  text,
  withDefault,
} from "../../../../contract/schema/combinators.ts";
import {
  anyValue,
  converted,
  explained,
  readRequest,
  shape,
  unknownField,
} from "../../../../contract/schema/requests.ts";
import { CLUSTER_NETWORK } from "../../../../kernel/network-names.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { parseJson } from "../../../../kernel/text/json.ts";
import type { NamespaceSettings } from "../../../../state/namespaces/types.ts";
import { ID_CHARACTERS_MAX } from "../../../limits.ts";
import { BUILT_IN_NETWORKS } from "../../../network/task-request.ts";
import { parseConfig } from "../../../operator/quotas.ts";
import { isString } from "../../json-body.ts";

type Fields = Readonly<Record<string, unknown>>;

export const SETTINGS_FIELDS = ["policy", "guarantees", "limits", "force"];

/** A DNS label, which is also valid as a role, a service group and the first part of a job's id. */
const NAME = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/;

/** The built-in networks, the keywords that a service group cannot have, and the prefixes of owners and members. */
const RESERVED_NAMES = new Set([
  CLUSTER_NETWORK,
  ...BUILT_IN_NETWORKS,
  "restart",
  "tasks",
  "versions",
  "namespace",
  "token",
  "group",
]);

export function normalizeName(name: unknown): string {
  return isString(name) ? name.trim().toLowerCase().replace(/^\//, "") : "";
}

export function validateName(name: string): string | null {
  if (!NAME.test(name))
    return "A namespace's name must have 1 to 63 letters, digits and dashes, and start and end with a letter or digit";
  return RESERVED_NAMES.has(name) ? `'${name}' is reserved: choose another name for the namespace` : null;
}

export function parseBody(body: string, known: readonly string[]): Result<Fields, string> {
  const fields = Object.fromEntries(known.map((name) => [name, optional(anyValue)]));
  const rules = { expected: "The body must be a JSON object", unknown: unknownField };
  return readRequest(shape<Fields>(fields, rules), parseJson(body));
}

const FORCE = explained(bool, '"force" must be true or false');
/** JSON.parse reads 1e999 as Infinity, which the quota's own checks refuse. */
const AMOUNTS = explained(
  dictionary(converted(anyValue, (value) => (typeof value === "number" ? { value } : undefined))),
  '"guarantees" and "limits" must map resource names to numbers, as in {"cpus": 2}',
);

/** @param current the role's quota, of which the request may replace the guarantees, the limits or both */
export function parseSettings(
  name: string,
  { policy = {}, guarantees, limits, force = false }: Fields,
  current: { readonly guarantees: ResourceAmounts; readonly limits: ResourceAmounts },
): Result<NamespaceSettings, string> {
  const changes = parsePolicyChanges(policy);
  if (!changes.ok) return changes;
  const unknown = changes.value.capabilities?.find((each) => parseCapability(each) === undefined);
  if (unknown !== undefined) return err(`The rule capabilities has the unknown capability '${unknown}'`);
  const isForced = readRequest(FORCE, force);
  if (!isForced.ok) return isForced;
  const settings = { name, policy: changes.value, force: isForced.value };
  if (guarantees === undefined && limits === undefined) return ok({ ...settings, quota: null });
  const amounts = readRequest(list(AMOUNTS), [guarantees ?? current.guarantees, limits ?? current.limits]);
  if (!amounts.ok) return amounts;
  const [guaranteed = {}, limited = {}] = amounts.value;
  const quota = parseConfig({ role: name, guarantees: guaranteed, limits: limited });
  return quota.ok ? ok({ ...settings, quota: quota.value }) : quota;
}

const INVALID_MEMBER = `A member must be a principal without spaces or colons, token:ID or group:NAME, of at most ${ID_CHARACTERS_MAX} characters`;

/** @param given `kim`, `token:ID` or `group:NAME` */
export function parseMemberWithRole(given: string, role: unknown): Result<NamespaceMember, string> {
  const member = parseMember(given);
  if (member === null || member.name.length > ID_CHARACTERS_MAX) return err(INVALID_MEMBER);
  return isMemberRole(role)
    ? ok({ ...member, role })
    : err(`A member's role must be one of ${MEMBER_ROLES.join(", ")}`);
}

const MEMBER = converted(
  explained(
    shape<{ kind: unknown; name: string; role?: unknown }>({
      kind: withDefault(anyValue, "principal"),
      name: required(text()),
      role: optional(anyValue),
    }),
    INVALID_MEMBER,
  ),
  ({ kind, name, role }) => parseMemberWithRole(kind === "principal" ? name : `${kind}:${name}`, role),
);

export function parseMembers(json: unknown): Result<readonly NamespaceMember[], string> {
  if (!Array.isArray(json)) return err('"members" must be a list');
  const given = readRequest(list(MEMBER), json);
  if (!given.ok) return given;
  const members = new Map<string, NamespaceMember>();
  for (const member of given.value) {
    if (!member.ok) return member;
    const name = formatMember(member.value);
    if (members.has(name)) return err(`The member '${name}' is listed twice`);
    members.set(name, member.value);
  }
  return ok([...members.values()]);
}
