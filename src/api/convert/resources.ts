// Converts resources between the wire format and the state. The wire has two reservation formats, `role` with
// `reservation`, and `reservations[]`. Either is accepted, but not a mix. The state does not store a resource's
// allocation role; it is added here for the clients that expect it.
import { NAME_CHARACTERS_MAX } from "../../allocator/limits.ts";
import { makeResources, type ResourcePart, toMillis } from "../../allocator/resources/validate.ts";
import { decodeJson, encodeJson } from "../../contract/codec/codec.ts";
import { messageTypes } from "../../contract/message-types.ts";
import { validateRole } from "../../contract/role-names.ts";
import type { ResourceReservationInfo, Resource as WireResource } from "../../contract/types.ts";
import { assertDefined } from "../../kernel/assert.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import {
  isEmptyValue,
  NO_RESOURCES,
  type Resources,
  type ResourceValue,
} from "../../placement/resources/resources.ts";

/**
 * The reservation format to write. `refined` is `reservations[]` only, for tasks and frameworks with
 * RESERVATION_REFINEMENT. `plain` is `role` and `reservation` only. `both` is for the operator API's lists.
 */
export type ReservationFormat = "refined" | "plain" | "both";

/** The error names the invalid resource. Allocation roles are ignored here: see `allocationRoles`. */
export function resourcesFromWire(list: readonly WireResource[]): Result<Resources, string> {
  const parts: ResourcePart[] = [];
  for (const resource of list) {
    const part = partOf(resource);
    if (!part.ok)
      return err(`Resource '${resource.name.slice(0, NAME_CHARACTERS_MAX)}' is invalid: ${part.error}`);
    parts.push(part.value);
  }
  return makeResources(parts);
}

/**
 * Rejects overlapping ranges and duplicate set items, which Mesos does not accept in a task even though they could be
 * merged.
 */
export function validateNoDuplicates(list: readonly WireResource[]): string | null {
  for (const { name, type, ranges, set } of list) {
    if (type === "RANGES" && overlaps(ranges?.range ?? [])) {
      return `Resource '${name}' is invalid: overlapping ranges`;
    }
    if (type === "SET" && set?.item !== undefined && new Set(set.item).size < set.item.length) {
      return `Resource '${name}' is invalid: duplicated elements`;
    }
  }
  return null;
}

function overlaps(ranges: readonly { readonly begin: number; readonly end: number }[]): boolean {
  const sorted = [...ranges].sort((a, b) => a.begin - b.begin);
  return sorted.some(({ begin }, at) => begin <= (sorted[at - 1]?.end ?? -1));
}

/**
 * Returns `resourcesFromWire` memoized on the previous list, because the tasks of one call usually request the same
 * resources.
 */
export function createResourcesParser(): (list: readonly WireResource[]) => Result<Resources, string> {
  let previous: readonly WireResource[] | null = null;
  let result: Result<Resources, string> = ok(NO_RESOURCES);
  return (list) => {
    if (previous !== null && samePlainScalars(previous, list)) return result;
    previous = list;
    result = resourcesFromWire(list);
    return result;
  };
}

/** Returns the distinct allocation roles of the resources. */
export function allocationRoles(list: readonly WireResource[]): ReadonlySet<string> {
  const roles = new Set<string>();
  for (const { allocation_info } of list) {
    if (allocation_info?.role !== undefined) roles.add(allocation_info.role);
  }
  return roles;
}

/** @param allocationRole written as allocation_info, or omitted if null */
export function resourcesToWire(
  resources: Resources,
  format: ReservationFormat,
  allocationRole: string | null,
): readonly WireResource[] {
  return resources.map(({ name, meta, value }) => ({
    name,
    ...valueToWire(value),
    ...metaToWire(meta, format),
    ...(allocationRole === null ? {} : { allocation_info: { role: allocationRole } }),
  }));
}

/** Compares plain scalars only. Any other resource counts as different and is parsed again. */
function samePlainScalars(a: readonly WireResource[], b: readonly WireResource[]): boolean {
  if (a.length !== b.length) return false;
  return a.every((resource, at) => {
    const other = b[at];
    return (
      other !== undefined &&
      resource.name === other.name &&
      isPlainScalar(resource) &&
      isPlainScalar(other) &&
      resource.scalar?.value === other.scalar?.value
    );
  });
}

function isPlainScalar(resource: WireResource): boolean {
  const { role, reservation, reservations, disk, revocable, shared, provider_id } = resource;
  const meta = role ?? reservation ?? reservations ?? disk ?? revocable ?? shared ?? provider_id;
  return resource.type === "SCALAR" && meta === undefined;
}

function partOf(resource: WireResource): Result<ResourcePart, string> {
  const value = resourceValueOf(resource);
  if (!value.ok) return value;
  const reservations = reservationsOf(resource);
  if (!reservations.ok) return reservations;
  const isVolume = resource.name === "disk" && resource.disk?.persistence !== undefined;
  if (resource.shared !== undefined && !isVolume) return err("only persistent volumes can be shared");
  if (resource.disk?.persistence !== undefined && isEmptyValue(value.value)) {
    // Accounting drops empty resources, but the agent would still find the volume in the TaskInfo.
    return err("a persistent volume has no size");
  }
  return ok({ name: resource.name, meta: metaOf(resource, reservations.value), value: value.value });
}

function resourceValueOf(resource: WireResource): Result<ResourceValue, string> {
  switch (resource.type) {
    case "SCALAR":
      return resource.scalar === undefined
        ? err("the scalar is missing")
        : scalarValueOf(resource.scalar.value);
    case "RANGES":
      return resource.ranges === undefined
        ? err("the ranges are missing")
        : ok({ kind: "ranges", ranges: resource.ranges.range ?? [] });
    case "SET":
      return resource.set === undefined
        ? err("the set is missing")
        : ok({ kind: "set", items: resource.set.item ?? [] });
    case "TEXT":
      return err("TEXT is not a resource type");
  }
}

function scalarValueOf(units: number): Result<ResourceValue, string> {
  const millis = toMillis(units);
  return millis.ok ? ok({ kind: "scalar", millis: millis.value }) : millis;
}

/** Returns the reservation stack from either format. Empty if the resource is unreserved. */
function reservationsOf(resource: WireResource): Result<readonly ResourceReservationInfo[], string> {
  const { role, reservation, reservations = [] } = resource;
  if (reservations.length > 0) {
    return role !== undefined || reservation !== undefined
      ? err("both 'reservations' and 'role' or 'reservation' are set")
      : checkedReservations(reservations);
  }
  if (role === undefined || role === "*") {
    return reservation === undefined ? ok([]) : err("role '*' cannot be reserved dynamically");
  }
  const type = reservation === undefined ? "STATIC" : "DYNAMIC";
  return checkedReservations([{ ...reservation, role, type }]);
}

function checkedReservations(
  stack: readonly ResourceReservationInfo[],
): Result<readonly ResourceReservationInfo[], string> {
  for (const { role, type } of stack) {
    if (type === undefined || type === "UNKNOWN") return err("a reservation has no type");
    const error = role === undefined ? "a reservation has no role" : validateRole(role);
    if (error !== null) return err(error);
  }
  return ok(stack);
}

/**
 * Returns the metadata that distinguishes resources of the same name, as the JSON of a Resource without name and value.
 */
function metaOf(resource: WireResource, reservations: readonly ResourceReservationInfo[]): string {
  const { disk, revocable, shared, provider_id } = resource;
  const plain =
    reservations.length === 0 &&
    disk === undefined &&
    revocable === undefined &&
    shared === undefined &&
    provider_id === undefined;
  if (plain) return "";
  return encodeJson(messageTypes.Resource, {
    ...BLANK_RESOURCE,
    ...(reservations.length === 0 ? {} : { reservations }),
    ...(disk === undefined ? {} : { disk }),
    ...(revocable === undefined ? {} : { revocable }),
    ...(shared === undefined ? {} : { shared }),
    ...(provider_id === undefined ? {} : { provider_id }),
  });
}

const BLANK_RESOURCE = { name: "", type: "SCALAR" } as const satisfies WireResource;

function metaToWire(meta: string, format: ReservationFormat): Partial<WireResource> {
  if (meta === "") return format === "refined" ? {} : { role: "*" };
  const decoded = decodeJson(messageTypes.Resource, meta);
  const {
    name: _name,
    type: _type,
    ...rest
  } = assertDefined(decoded.ok ? decoded.value : undefined, "meta", { meta });
  return format === "refined" ? rest : withPlainReservation(rest, format);
}

/** A refined reservation has no plain format. The allocator never offers one to a framework that needs that format. */
function withPlainReservation(rest: Partial<WireResource>, format: "plain" | "both"): Partial<WireResource> {
  const { reservations = [], ...others } = rest;
  const [first] = reservations;
  const listed = format === "both" && reservations.length > 0 ? { reservations } : {};
  if (reservations.length > 1) return { ...others, reservations };
  if (first === undefined) return { ...others, role: "*" };
  const { role = "*", type, principal, labels } = first;
  if (type === "STATIC") return { ...others, ...listed, role };
  const reservation = {
    ...(principal === undefined ? {} : { principal }),
    ...(labels === undefined ? {} : { labels }),
  };
  return { ...others, ...listed, role, reservation };
}

function valueToWire(value: ResourceValue): Pick<WireResource, "type" | "scalar" | "ranges" | "set"> {
  switch (value.kind) {
    case "scalar":
      return { type: "SCALAR", scalar: { value: value.millis / 1_000 } };
    case "ranges":
      return { type: "RANGES", ranges: { range: value.ranges } };
    case "set":
      return { type: "SET", set: { item: value.items } };
  }
}
