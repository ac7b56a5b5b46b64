// Validates and applies RESERVE, UNRESERVE, CREATE and DESTROY, for both frameworks and operators.
import {
  add,
  containsWhole,
  conversionsOf,
  formatResources,
  formatResourcesTruncated,
  type ResourceConversion,
  type Resources,
  sum,
  without,
} from "../../../allocator/index.ts";
import type { RoleName } from "../../../kernel/ids.ts";
import {
  isInRoleSubtree,
  type Meta,
  parseMeta,
  type Reservation,
} from "../../../placement/resources/metadata.ts";
import type { Resource } from "../../../placement/resources/resources.ts";
import type { Conversion } from "../../commands.ts";
import {
  AGENT_RESOURCES_MAX,
  ID_CHARACTERS_MAX,
  MESSAGE_CHARACTERS_MAX,
  META_CHARACTERS_MAX,
} from "../../limits.ts";
import type { Framework } from "../../model.ts";
import { isInUse } from "../../usage.ts";
import { withKnownVolumes } from "../../volumes.ts";
import { isResize, validateResize } from "./resize.ts";

/** The framework and the role of its offers, or null for an operator. */
export type Initiator = { readonly framework: Framework; readonly role: RoleName } | null;

export interface ConversionOutcome {
  readonly remaining: Resources;
  readonly consumed: Resources;
  readonly converted: Resources;
}

/**
 * Returns a validation error that does not depend on the available resources, or null.
 * @param total the agent's total resources
 * @param uses the resources of the agent's tasks and executors
 */
export function validateConversion(
  operation: Conversion,
  total: Resources,
  initiator: Initiator,
  uses: () => Iterable<Resources>,
): string | null {
  const { type, resources, source } = operation;
  if (operation.invalid !== null) return operation.invalid;
  if (!isResize(type) && source !== null) {
    if (initiator !== null) return "Only operators may specify a source";
    if (!equalIgnoringReservations(source, resources))
      return "The source must differ from the resources only in its reservations";
  }
  const large = resources.find(({ meta }) => meta.length > META_CHARACTERS_MAX);
  if (large !== undefined)
    return `The metadata of resource ${large.name} exceeds ${META_CHARACTERS_MAX} characters (META_CHARACTERS_MAX)`;
  if (type !== "DESTROY" && total.length + resources.length > AGENT_RESOURCES_MAX) {
    return `The agent would have more than ${AGENT_RESOURCES_MAX} different resources (AGENT_RESOURCES_MAX)`;
  }
  if (isResize(type)) return validateResize(type, resources, source);
  if (type === "RESERVE")
    return firstError(resources, (resource, meta) => validateReserve(resource, meta, initiator));
  if (type === "UNRESERVE") return firstError(resources, validateUnreserve);
  if (type === "CREATE") return validateCreate(resources, total, initiator);
  const error = firstError(resources, (resource, meta) => validateDestroy(resource, meta, total));
  return error ?? (isInUse(uses(), resources) ? "Persistent volumes in use" : null);
}

/** Matches the volumes to destroy or resize by role and id, ignoring their mount settings. */
export function resolveVolumes(operation: Conversion, total: Resources): Conversion {
  const { type, resources, source } = operation;
  if (type !== "DESTROY" && !isResize(type)) return operation;
  const known = source === null ? null : withKnownVolumes(source, total);
  return { ...operation, resources: withKnownVolumes(resources, total), source: known };
}

/**
 * Applies the operation, or returns Mesos' error message if the resources are not available.
 * @param role the allocation role, used in the message
 */
export function convert(
  available: Resources,
  operation: Conversion,
  role: RoleName | null,
): ConversionOutcome | string {
  let remaining = available;
  const steps = stepsOf(operation);
  for (const { from, to } of steps) {
    if (!containsWhole(remaining, from))
      return `${describeResources(remaining, role)} does not contain ${describeResources(from, role)}`;
    remaining = add(without(remaining, from), to);
  }
  return {
    remaining,
    consumed: sum(steps.map(({ from }) => from)),
    converted: sum(steps.map(({ to }) => to)),
  };
}

/** Returns the resources that the operation consumes. */
export function neededBy(operation: Conversion): Resources {
  return sum(stepsOf(operation).map(({ from }) => from));
}

interface Step {
  readonly from: Resources;
  readonly to: Resources;
}

function stepsOf({ type, resources, source }: Conversion): readonly Step[] {
  if (source !== null) return [{ from: source, to: resources }];
  return isResize(type) ? [] : conversionsOf(type, resources).map(single);
}

function single({ from, to }: ResourceConversion): Step {
  return { from: [from], to: [to] };
}

function describeResources(resources: Resources, role: RoleName | null): string {
  if (resources.length === 0) return "{}";
  return formatResourcesTruncated(MESSAGE_CHARACTERS_MAX, resources, role);
}

function equalIgnoringReservations(source: Resources, resources: Resources): boolean {
  const plain = (all: Resources) =>
    sum(all.map((each) => [{ ...each, meta: withoutReservations(each.meta) }]));
  const [a, b] = [plain(source), plain(resources)];
  return containsWhole(a, b) && containsWhole(b, a);
}

function withoutReservations(meta: string): string {
  const { reservations: _reservations, ...rest } = parseMeta(meta);
  return JSON.stringify(rest);
}

function firstError(
  resources: Resources,
  validate: (resource: Resource, meta: Meta) => string | null,
): string | null {
  for (const resource of resources) {
    const error = validate(resource, parseMeta(resource.meta));
    if (error !== null) return error;
  }
  return null;
}

function validateReserve(resource: Resource, meta: Meta, initiator: Initiator): string | null {
  const error = validateDynamic(resource, meta);
  if (error !== null) return error;
  if (meta.revocable !== undefined) return `Resource ${formatResources([resource])} is revocable`;
  if (meta.disk?.persistence !== undefined)
    return `Resource ${formatResources([resource])} is a persistent volume`;
  return (
    validateRefinements(resource, meta.reservations ?? []) ??
    validateInitiator(meta.reservations ?? [], initiator)
  );
}

function validateUnreserve(resource: Resource, meta: Meta): string | null {
  const error = validateDynamic(resource, meta);
  if (error !== null) return error;
  if (meta.disk?.persistence === undefined) return null;
  return `A dynamically reserved persistent volume ${formatResources([resource])} cannot be unreserved directly`;
}

function validateDynamic(resource: Resource, { reservations = [] }: Meta): string | null {
  if (reservations.at(-1)?.type === "DYNAMIC") return null;
  return `Resource ${formatResources([resource])} is not dynamically reserved`;
}

/** A refined reservation must be for a descendant of the outer reservation's role. */
function validateRefinements(resource: Resource, stack: readonly Reservation[]): string | null {
  for (const [index, { role, type }] of stack.entries()) {
    if (index === 0) continue;
    const outer = stack[index - 1]?.role ?? "";
    const isRefined = role !== outer && isInRoleSubtree(role as RoleName, outer as RoleName);
    if (type !== "DYNAMIC" || !isRefined) {
      return `Resource ${formatResources([resource])} is reserved for ${role} within a reservation for ${outer}`;
    }
  }
  return null;
}

function validateInitiator(stack: readonly Reservation[], initiator: Initiator): string | null {
  const innermost = stack.at(-1);
  if (initiator === null || innermost === undefined) return null;
  const { framework, role } = initiator;
  if (innermost.role !== role) {
    return `Resources that are allocated to role '${role}' cannot be reserved for role '${innermost.role}'`;
  }
  if (stack.length > 1 && !framework.spec.capabilities.includes("RESERVATION_REFINEMENT")) {
    return "The framework lacks the RESERVATION_REFINEMENT capability";
  }
  return validatePrincipal("reservation", innermost.principal, framework);
}

function validatePrincipal(
  subject: string,
  principal: string | undefined,
  { spec }: Framework,
): string | null {
  if (spec.principal === null || spec.principal === principal) return null;
  return principal === undefined
    ? `The ${subject} has no principal, but the framework's principal is '${spec.principal}'`
    : `The ${subject} has the principal '${principal}', but the framework's principal is '${spec.principal}'`;
}

function validateCreate(volumes: Resources, total: Resources, initiator: Initiator): string | null {
  const taken = new Set(total.flatMap(keyOfVolume));
  for (const volume of volumes) {
    const meta = parseMeta(volume.meta);
    const error = validateVolume(volume, meta, initiator);
    if (error !== null) return error;
    for (const key of keyOfVolume(volume)) {
      if (taken.has(key)) return `Persistence ID '${meta.disk?.persistence?.id}' is not unique`;
      taken.add(key);
    }
  }
  return null;
}

/** Persistence ids are unique per role and agent. */
function keyOfVolume({ meta }: Resource): readonly string[] {
  const { disk, reservations = [] } = parseMeta(meta);
  const id = disk?.persistence?.id;
  return id === undefined ? [] : [JSON.stringify([reservations.at(-1)?.role, id])];
}

function validateVolume(resource: Resource, meta: Meta, initiator: Initiator): string | null {
  const { disk, reservations = [] } = meta;
  const text = formatResources([resource]);
  if (disk?.persistence === undefined) return `Resource ${text} is not a persistent volume`;
  if (resource.name !== "disk") return `Resource ${text} is not a disk`;
  if (reservations.length === 0)
    return `Resource ${text} is not reserved; a persistent volume requires reserved resources`;
  if (meta.revocable !== undefined) return `Resource ${text} is revocable`;
  const { volume } = disk;
  if (volume === undefined) return `Persistent volume ${text} has no 'volume'`;
  if (volume.host_path !== undefined) return `Persistent volume ${text} must not have a 'host_path'`;
  if (volume.mode !== "RW") return `Persistent volume ${text} must be created in mode RW`;
  const error = validatePersistenceId(disk.persistence.id) ?? validateContainerPath(volume.container_path);
  if (error !== null || initiator === null) return error;
  if (meta.shared !== undefined && !initiator.framework.spec.capabilities.includes("SHARED_RESOURCES")) {
    return "The framework lacks the SHARED_RESOURCES capability";
  }
  return validatePrincipal("persistent volume", disk.persistence.principal, initiator.framework);
}

/** The id becomes a directory name on the agent. */
function validatePersistenceId(id: string): string | null {
  const isName = id !== "" && id !== "." && id !== ".." && !/[/\\\p{Cc}]/u.test(id);
  return isName && id.length <= ID_CHARACTERS_MAX
    ? null
    : `Persistence ID '${id}' is not a valid directory name`;
}

function validateContainerPath(path: string): string | null {
  const isInside = path !== "" && !path.split("/").includes("..") && !/\p{Cc}/u.test(path);
  return isInside
    ? null
    : `The container_path '${path}' of a persistent volume must not point outside the container`;
}

function validateDestroy(resource: Resource, meta: Meta, total: Resources): string | null {
  if (meta.disk?.persistence === undefined)
    return `Resource ${formatResources([resource])} is not a persistent volume`;
  return containsWhole(total, [resource]) ? null : "Persistent volumes not found";
}
