// Validates a FrameworkInfo and converts it to the state's FrameworkSpec.

import { validateRole } from "../../contract/role-names.ts";
import type { FrameworkInfo } from "../../contract/types.ts";
import { asId, type RoleName } from "../../kernel/ids.ts";
import type { FrameworkCapability, FrameworkSpec } from "../../state/model.ts";
import { validateId } from "./ids.ts";
import { minimumsOf, validateOfferFilters } from "./offer-filters.ts";
import { failoverMsOf } from "./times.ts";

const CAPABILITIES: ReadonlySet<string> = new Set([
  "REVOCABLE_RESOURCES",
  "TASK_KILLING_STATE",
  "GPU_RESOURCES",
  "SHARED_RESOURCES",
  "PARTITION_AWARE",
  "MULTI_ROLE",
  "RESERVATION_REFINEMENT",
  "REGION_AWARE",
] satisfies FrameworkCapability[]);

export function frameworkSpec(info: FrameworkInfo): FrameworkSpec {
  const { id: _id, ...wire } = info;
  const roles = isMultiRole(info) ? (info.roles ?? []) : [info.role ?? "*"];
  return {
    name: info.name,
    user: info.user,
    failoverTimeoutMs: failoverMsOf(info.failover_timeout),
    checkpoint: info.checkpoint ?? false,
    principal: info.principal ?? null,
    roles: roles.map((role) => asId<RoleName>(role)),
    capabilities: capabilitiesOf(info),
    ...minimumsOf(info),
    wire,
  };
}

/** Returns Mesos' validation error, or null if the FrameworkInfo is valid. */
export function validateFrameworkInfo(info: FrameworkInfo): string | null {
  return validateRoles(info) ?? validateFrameworkId(info) ?? validateOfferFilters(info);
}

export function validateSuppressedRoles(suppressed: readonly string[], info: FrameworkInfo): string | null {
  const roles = new Set<string>(frameworkSpec(info).roles);
  const unknownRoles = suppressed.filter((role) => !roles.has(role));
  if (unknownRoles.length === 0) return null;
  return `Suppressed roles ${formatSet(unknownRoles)} are not contained in the set of roles`;
}

export function isMultiRole(info: FrameworkInfo): boolean {
  return (info.capabilities ?? []).some(({ type }) => type === "MULTI_ROLE");
}

function capabilitiesOf(info: FrameworkInfo): readonly FrameworkCapability[] {
  const capabilities = (info.capabilities ?? []).map(({ type }) => type).filter(isCapability);
  return [...new Set(capabilities)];
}

function isCapability(type: string | undefined): type is FrameworkCapability {
  return type !== undefined && CAPABILITIES.has(type);
}

function validateRoles(info: FrameworkInfo): string | null {
  return isMultiRole(info) ? validateMultiRole(info) : validateSingleRole(info);
}

function validateMultiRole(info: FrameworkInfo): string | null {
  if (info.role !== undefined) {
    return "'FrameworkInfo.role' must not be set when the framework is MULTI_ROLE capable";
  }
  const roles = info.roles ?? [];
  const repeated = roles.filter((role, index) => roles.indexOf(role) !== index);
  if (repeated.length > 0) return `'FrameworkInfo.roles' contains duplicate items: ${formatSet(repeated)}`;
  for (const role of roles) {
    const error = validateRole(role);
    if (error !== null) return `'FrameworkInfo.roles' contains invalid role: ${error}`;
  }
  return null;
}

function validateSingleRole(info: FrameworkInfo): string | null {
  if ((info.roles ?? []).length > 0) {
    return "'FrameworkInfo.roles' must not be set when the framework is not MULTI_ROLE capable";
  }
  const error = validateRole(info.role ?? "*");
  return error === null ? null : `'FrameworkInfo.role' is not a valid role: ${error}`;
}

function validateFrameworkId({ id }: FrameworkInfo): string | null {
  const error = id === undefined || id.value === "" ? null : validateId(id.value);
  return error === null ? null : `'FrameworkInfo.id' is not a valid id: ${error}`;
}

function formatSet(items: readonly string[]): string {
  return `{ ${[...new Set(items)].join(", ")} }`;
}
