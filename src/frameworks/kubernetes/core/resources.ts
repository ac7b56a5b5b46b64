// Applies src/placement to the sizes of pods and executors.
import type { Resource } from "../../../contract/types.ts";
import { type Resources, without } from "../../../placement/resources/resources.ts";
import { fitsInto, type Selection, select } from "../../../placement/room.ts";
import { needsOf, portDemandOf } from "../../sdk/placement/needs.ts";
import { asOffered } from "../../sdk/placement/offer.ts";
import type { Demand } from "../../sdk/pure.ts";
import type { AgentOffers, State } from "./model.ts";
import type { Size } from "./pod-size.ts";

export interface Taken extends Selection {
  readonly remaining: Resources;
}

export function describeSize({ scalars, ports }: Size): Demand {
  return { resources: scalars, ...portDemandOf(ports) };
}

/** Undefined if the size does not fit. @param position a number in [0, 1) that selects dynamic ports */
export function take({ spec }: State, free: Resources, size: Size, position = 0): Taken | undefined {
  const needs = needsOf(describeSize(size), spec.role);
  if (!fitsInto(needs, free)) return undefined;
  const selection = select(needs, free, position);
  return { ...selection, remaining: without(free, selection.resources) };
}

export function toWire(resources: Resources, { offer }: AgentOffers): readonly Resource[] {
  return resources.map((each) => asOffered(each, offer));
}

export function hasPort(state: State, free: Resources, port: number): boolean {
  return take(state, free, { scalars: {}, ports: [port] }) !== undefined;
}
