// Parses and validates the bodies of namespace requests. Checks that need the cluster's state are left to `decide`.

import {
  formatMember,
  type MemberRole,
  type NamespaceMember,
  parseMember,
} from "../../../../access/namespaces.ts";
import { parsePolicyChanges } from "../../../../access/policy-rules.ts";
import { parseCapability } from "../../../../contract/container-options/capabilities.ts";
import type { ResourceAmounts } from "../../../../contract/namespace-listing.ts";
import { CLUSTER_NETWORK } from "../../../../kernel/network-names.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import type { NamespaceSettings } from "../../../../state/namespaces/types.ts";
import { ID_CHARACTERS_MAX } from "../../../limits.ts";
import { BUILT_IN_NETWORKS } from "../../../network/task-request.ts";
import { parseConfig } from "../../../operator/quotas.ts";
import type { ParsedBody } from "../../../routes/index.ts";

type Body = ParsedBody<"POST /tepui/v1/namespaces">;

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

export function normalizeName(name: string): string {
  return name.trim().toLowerCase().replace(/^\//, "");
}

export function validateName(name: string): string | null {
  if (!NAME.test(name))
    return "A namespace's name must have 1 to 63 letters, digits and dashes, and start and end with a letter or digit";
  return RESERVED_NAMES.has(name) ? `'${name}' is reserved: choose another name for the namespace` : null;
}

/** @param current the role's quota, of which the request may replace the guarantees, the limits or both */
export function parseSettings(
  name: string,
  { policy = {}, guarantees, limits, force = false }: Omit<Body, "name">,
  current: { readonly guarantees: ResourceAmounts; readonly limits: ResourceAmounts },
): Result<NamespaceSettings, string> {
  const changes = parsePolicyChanges(policy);
  if (!changes.ok) return changes;
  const unknown = changes.value.capabilities?.find((each) => parseCapability(each) === undefined);
  if (unknown !== undefined) return err(`The rule capabilities has the unknown capability '${unknown}'`);
  const settings = { name, policy: changes.value, force };
  if (guarantees === undefined && limits === undefined) return ok({ ...settings, quota: null });
  const quota = parseConfig({
    role: name,
    guarantees: scalarsOf(guarantees ?? current.guarantees),
    limits: scalarsOf(limits ?? current.limits),
  });
  return quota.ok ? ok({ ...settings, quota: quota.value }) : quota;
}

function scalarsOf(amounts: ResourceAmounts) {
  return Object.fromEntries(Object.entries(amounts).map(([name, value]) => [name, { value }]));
}

const INVALID_MEMBER = `A member must be a principal without spaces or colons, token:ID or group:NAME, of at most ${ID_CHARACTERS_MAX} characters`;

/** @param given `kim`, `token:ID` or `group:NAME` */
export function parseMemberWithRole(given: string, role: MemberRole): Result<NamespaceMember, string> {
  const member = parseMember(given);
  return member === null || member.name.length > ID_CHARACTERS_MAX
    ? err(INVALID_MEMBER)
    : ok({ ...member, role });
}

export function parseMembers(
  given: NonNullable<Body["members"]>,
): Result<readonly NamespaceMember[], string> {
  const members = new Map<string, NamespaceMember>();
  for (const each of given) {
    const member = parseMemberWithRole(
      each.kind === "principal" ? each.name : `${each.kind}:${each.name}`,
      each.role,
    );
    if (!member.ok) return member;
    const name = formatMember(member.value);
    if (members.has(name)) return err(`The member '${name}' is listed twice`);
    members.set(name, member.value);
  }
  return ok([...members.values()]);
}
