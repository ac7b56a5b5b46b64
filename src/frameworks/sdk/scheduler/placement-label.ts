// Tells the masters where a task may run, so that they move its named volumes only there.
import { PLACEMENT_LABEL } from "../../../kernel/declarations/placement.ts";
import type { Demand } from "./demand.ts";
import type { OfferConstraint } from "./offer-preferences.ts";

/** The agents that can run a task. The other fields are those of `Demand`. */
export interface TaskPlacement
  extends Pick<
    Demand,
    "networks" | "containerImages" | "acceptedRoles" | "usesGpuReserve" | "maintenanceLeadSeconds"
  > {
  /** An agent must satisfy all constraints of at least one group. Every attribute is compared as text. Default: all agents. */
  readonly constraints?: readonly (readonly OfferConstraint[])[];
  /** An agent must be one of these. Default: all agents. */
  readonly agentIds?: readonly string[];
  /** The volumes of a framework's tasks with the same `spreadGroup` move to the agent that has the fewest of them. */
  readonly spreadGroup?: string;
  /** Agents that agree in this count as one for the group: `zone`, `region`, or an attribute such as `rack`. Default: none. */
  readonly spreadBy?: string;
  /** An agent must have no other volume of the `spreadGroup`. Default: false. */
  readonly onePerAgent?: boolean;
  /**
   * The task does not start on an agent that has this many more of the `spreadGroup` than another, so a move that would cause
   * that is only part of a drain. Default: no limit.
   */
  readonly maxSkew?: number;
  /** The host ports that the task needs on any agent. Default: those of its ports that the agent offers. */
  readonly ports?: readonly number[];
  /**
   * The images that the task's executor pulls itself. An agent must find each in its registry, and for one that
   * `needsLogin` must reach the registry. Default: none.
   */
  readonly images?: readonly { readonly name: string; readonly needsLogin?: boolean }[];
}

/** Returns the label for a task with named volumes. The masters move the volumes only to agents that it allows. */
export function placementLabel(placement: TaskPlacement): { readonly key: string; readonly value: string } {
  return { key: PLACEMENT_LABEL, value: JSON.stringify(placement) };
}
