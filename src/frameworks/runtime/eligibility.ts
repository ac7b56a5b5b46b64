// Whether work may be placed on an offer's agent at all, whatever resources the offer has.

import type { Offer, Unavailability } from "../../contract/types.ts";
import { lacksVolumeOptions } from "../../kernel/volumes/older-agents.ts";
import { filterSecondsFor } from "../../placement/gpu-reserve.ts";
import { canJoinNetwork } from "../../placement/networks.ts";
import { REFUSE_MAINTENANCE_SECONDS } from "./limits.ts";

const NS_PER_MS = 1_000_000n;

export interface Needs {
  readonly role?: string;
  /** The names of the networks that the task joins. */
  readonly networks?: readonly string[];
  /** The task mounts shared storage or a subpath. Called only for an agent that supports neither. */
  readonly usesVolumeOptions?: () => boolean;
  /** Rules out the agents in other regions. An agent without a region is in every region. */
  readonly region?: string | undefined;
}

export type Ineligibility =
  | { readonly kind: "role" | "region" | "maintenance" | "volume-options" }
  | { readonly kind: "network"; readonly network: string };

/** Undefined if the offer is eligible. */
export function ineligibilityOf(offer: Offer, needs: Needs, wallMs: number): Ineligibility | undefined {
  const { role, networks = [], region } = needs;
  if (role !== undefined && (offer.allocation_info?.role ?? role) !== role) return { kind: "role" };
  if (region !== undefined && (offer.domain?.fault_domain?.region.name ?? region) !== region)
    return { kind: "region" };
  for (const network of networks) {
    const attributes = (offer.attributes ?? []).map(({ name, text }) => ({ name, text: text?.value ?? "" }));
    if (!canJoinNetwork(network, attributes)) return { kind: "network", network };
  }
  if (lacksVolumeOptions(offer) && needs.usesVolumeOptions?.() === true) return { kind: "volume-options" };
  return isInMaintenance(offer.unavailability, wallMs) ? { kind: "maintenance" } : undefined;
}

/** @param leadMs counts this much time before the window as part of it */
export function isInMaintenance(window: Unavailability | undefined, wallMs: number, leadMs = 0): boolean {
  if (window === undefined) return false;
  const { start, duration } = window;
  const startMs = Number(start.nanoseconds / NS_PER_MS);
  const lengthMs =
    duration === undefined ? Number.POSITIVE_INFINITY : Number(duration.nanoseconds / NS_PER_MS);
  return wallMs + leadMs >= startMs && wallMs < startMs + lengthMs;
}

/** The filter for an offer that waiting work cannot use. The master does not announce the end of maintenance. */
export function refuseSecondsFor(offer: Offer, usualSeconds: number): number {
  const seconds = filterSecondsFor(offer, usualSeconds);
  return offer.unavailability === undefined ? seconds : Math.min(seconds, REFUSE_MAINTENANCE_SECONDS);
}
