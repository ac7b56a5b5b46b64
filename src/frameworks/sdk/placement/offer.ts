// Matches tasks against an offer with src/placement, and converts the selected resources back to the offer's format.
import type { Offer, Resource as WireResource } from "../../../contract/types.ts";
import { assertDefined } from "../../../kernel/assert.ts";
import { type CheckContext, checkAgent, type Site } from "../../../placement/feasible.ts";
import { filterSecondsFor, type GpuReserve, gpuReserveOf } from "../../../placement/gpu-reserve.ts";
import type { Needs } from "../../../placement/needs.ts";
import type { Refusal } from "../../../placement/refusal.ts";
import { mergeRanges } from "../../../placement/resources/ranges.ts";
import {
  add,
  isEmptyValue,
  NO_RESOURCES,
  type Resource,
  type Resources,
  type ResourceValue,
  without,
} from "../../../placement/resources/resources.ts";
import { REVOCABLE_META } from "../../../placement/resources/revocable.ts";
import { mergeItems } from "../../../placement/resources/sets.ts";
import { checkRoom, type RoomNeeds, select, UNRESERVED } from "../../../placement/room.ts";
import { REFUSE_MAINTENANCE_SECONDS } from "../limits.ts";
import { siteOf } from "./site.ts";

/** An offer, and what the tasks placed so far have left of it. */
export interface OpenOffer {
  readonly offer: Offer;
  readonly site: Site;
  readonly room: Resources;
  readonly reserve: GpuReserve | undefined;
}

/** Only an offer can be for the wrong role. */
export type OfferRefusal = Refusal | { readonly kind: "role" };

export interface Taken {
  /** For the TaskInfo, with all ports. */
  readonly resources: readonly WireResource[];
  readonly dynamicPorts: readonly number[];
  readonly rest: OpenOffer;
}

export function openOffer(offer: Offer): OpenOffer {
  return { offer, site: siteOf(offer), room: roomOf(offer.resources), reserve: gpuReserveOf(offer) };
}

/** Returns null if the task fits. */
export function checkOffer(needs: Needs, open: OpenOffer, context: CheckContext): OfferRefusal | null {
  if ((open.offer.allocation_info?.role ?? needs.role) !== needs.role) return { kind: "role" };
  return checkAgent(needs, open.site, context) ?? checkRoom(needs, open.room, open.reserve);
}

/** The task must fit. See `select` for the position. */
export function takeFrom(open: OpenOffer, needs: RoomNeeds, position = 0): Taken {
  const { resources, dynamicPorts } = select(needs, open.room, position);
  return {
    resources: resources.map((each) => asOffered(each, open.offer)),
    dynamicPorts,
    rest: withoutResources(open, resources),
  };
}

export function withoutResources({ offer, site, room, reserve }: OpenOffer, used: Resources): OpenOffer {
  return { offer, site, room: without(room, used), reserve };
}

/** Returns what is left, in the offer's format. */
export function unusedOf({ offer, room }: OpenOffer): readonly WireResource[] {
  return room.map((each) => asOffered(each, offer));
}

/** For `VolumePlacement`: a new named volume needs disk space in addition to that of its task. */
export function offerForVolumes(open: OpenOffer, needs: RoomNeeds): Offer {
  const disk = {
    ...needs,
    resources: needs.resources.filter(({ name }) => name === "disk"),
    dynamicPorts: 0,
  };
  return { ...open.offer, resources: unusedOf(withoutResources(open, select(disk, open.room).resources)) };
}

/** The filter for an offer that waiting work cannot use. The master does not announce the end of maintenance. */
export function refuseSecondsFor(offer: Offer, usualSeconds: number): number {
  const seconds = filterSecondsFor(offer, usualSeconds);
  return offer.unavailability === undefined ? seconds : Math.min(seconds, REFUSE_MAINTENANCE_SECONDS);
}

/** The inverse of `portDemandOf`. A port that has no host port gets 0. */
export function hostPortsOf(
  requested: readonly (number | undefined)[],
  dynamicPorts: readonly number[],
): readonly number[] {
  let next = 0;
  return requested.map((port) => (port === 0 ? dynamicPorts[next++] : port) ?? 0);
}

export function roomOf(offered: readonly WireResource[] = []): Resources {
  let room = NO_RESOURCES;
  for (const resource of offered) {
    const value = quantityOf(resource);
    if (!isEmptyValue(value)) room = add(room, [{ name: resource.name, meta: metaOf(resource), value }]);
  }
  return room;
}

/** Copies the offered resource, so that the result has its reservation format and its allocation role. */
export function asOffered({ name, meta, value }: Resource, { resources = [] }: Offer): WireResource {
  const found = resources.find((each) => each.name === name && metaOf(each) === meta);
  const offered = assertDefined(found, "offered resource");
  if (value.kind === "scalar") return { ...offered, scalar: { value: value.millis / 1_000 } };
  return value.kind === "ranges"
    ? { ...offered, ranges: { range: value.ranges } }
    : { ...offered, set: { item: value.items } };
}

function quantityOf({ type, scalar, ranges, set }: WireResource): ResourceValue {
  if (type === "RANGES") return { kind: "ranges", ranges: mergeRanges(ranges?.range ?? []) };
  if (type === "SET") return { kind: "set", items: mergeItems(set?.item ?? []) };
  return { kind: "scalar", millis: Math.round((scalar?.value ?? 0) * 1_000) };
}

const METAS = new WeakMap<WireResource, string>();

function metaOf(resource: WireResource): string {
  const { disk, revocable, shared, provider_id } = resource;
  const reservations = reservationsOf(resource);
  if ((reservations ?? disk ?? shared ?? provider_id) === undefined)
    return revocable === undefined ? "" : REVOCABLE_META;
  const meta = METAS.get(resource) ?? JSON.stringify({ reservations, disk, revocable, shared, provider_id });
  METAS.set(resource, meta);
  return meta;
}

/** A framework without RESERVATION_REFINEMENT receives `role` and `reservation` instead of the list. */
function reservationsOf({
  reservations,
  reservation,
  role = UNRESERVED,
}: WireResource): WireResource["reservations"] {
  if (reservations !== undefined && reservations.length > 0) return reservations;
  if (role === UNRESERVED) return undefined;
  return [{ ...reservation, role, type: reservation === undefined ? "STATIC" : "DYNAMIC" }];
}
