// Maintenance and inverse offer events.
import type { FrameworkId } from "../../kernel/ids.ts";
import type { Effect, InverseOfferView } from "../effects.ts";
import type { EventOf } from "../events.ts";
import { maintenanceScheduled, maintenanceStarted, maintenanceStopped } from "../evolve/availability.ts";
import {
  inverseOffersAnswered,
  inverseOffersMade,
  inverseOffersRescinded,
} from "../evolve/inverse-offers.ts";
import { agentOf } from "../lookups.ts";
import { findMaintenance, machineText } from "../machines.ts";
import type { ClusterState, MachineId, MaintenanceWindow } from "../model.ts";
import { type EventKinds, preserveNothing } from "./event-kind.ts";
import { toFramework } from "./receivers.ts";
import { refuseUntilOnWallClock, untilText } from "./texts.ts";

export const MAINTENANCE_EVENTS = {
  MaintenanceScheduled: {
    since: 3,
    evolve: maintenanceScheduled,
    preserve: preserveNothing,
    text: (e) => e.windows.map(windowText).join("; ") || "nothing",
    subjects: ({ windows }) => windows.flatMap(({ machines }) => machines.map(nameOf)),
  },
  MaintenanceStarted: {
    since: 3,
    evolve: maintenanceStarted,
    preserve: preserveNothing,
    text: (e) => machinesText(e.machines),
    subjects: ({ machines }) => machines.map(nameOf),
  },
  MaintenanceStopped: {
    since: 3,
    evolve: maintenanceStopped,
    preserve: preserveNothing,
    text: (e) => machinesText(e.machines),
    subjects: ({ machines }) => machines.map(nameOf),
  },
  InverseOffersMade: {
    since: 3,
    evolve: inverseOffersMade,
    preserve: preserveNothing,
    effects: inverseOffersEffects,
    text: (e) => e.offers.map((o) => `${o.offerId} for ${o.agentId} to ${o.frameworkId}`).join(", "),
  },
  InverseOffersAnswered: {
    since: 3,
    evolve: inverseOffersAnswered,
    preserve: preserveNothing,
    text: (e) =>
      `${e.frameworkId}: ${e.status} ${e.offers.map(({ offerId }) => offerId).join(", ")}${untilText(e.refuseUntil)}`,
    onWallClock: refuseUntilOnWallClock,
  },
  InverseOffersRescinded: {
    since: 3,
    evolve: inverseOffersRescinded,
    preserve: preserveNothing,
    effects: ({ offers }, state) =>
      offers.flatMap(({ frameworkId, offerId }) =>
        toFramework(state, frameworkId, { kind: "rescind-inverse", offerId }),
      ),
    text: (e) => e.offers.map(({ offerId }) => offerId).join(", "),
  },
} satisfies Partial<EventKinds>;

/** Sends one message per framework. */
function inverseOffersEffects(
  { offers }: EventOf<"InverseOffersMade">,
  state: ClusterState,
): readonly Effect[] {
  const views = new Map<FrameworkId, InverseOfferView[]>();
  for (const offer of offers) {
    const { spec: agent } = agentOf(state, offer.agentId);
    const unavailability = findMaintenance(state, agent)?.unavailability;
    if (unavailability === undefined) continue;
    views.getOrInsert(offer.frameworkId, []).push({ ...offer, agent, unavailability });
  }
  return [...views].flatMap(([frameworkId, list]) =>
    toFramework(state, frameworkId, { kind: "inverse-offers", offers: list }),
  );
}

/** Times are nanoseconds since the epoch. */
function windowText({ machines, unavailability }: MaintenanceWindow): string {
  const { start, duration } = unavailability;
  const end = duration === null ? "" : ` for ${Number(duration) / 1e9} s`;
  return `${machinesText(machines)} from ${start}${end}`;
}

function machinesText(machines: readonly MachineId[]): string {
  return machines.map(machineText).join(", ");
}

function nameOf({ hostname, ip }: MachineId): string {
  return hostname ?? ip ?? "";
}
