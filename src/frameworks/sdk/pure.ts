// The part of `tepui/sdk` that needs nothing from Node, for the frameworks' cores. `index.ts` exports all of it.

export { DEMANDS_MAX } from "./limits.ts";
export type { Demand, DisruptionBudget, DisruptionBudgets, PreemptionNotice } from "./scheduler/demand.ts";
export {
  clusterNetworkConstraints,
  type OfferConstraint,
  type OfferConstraintSubject,
  type OfferConstraintTest,
  type OfferPreferences,
} from "./scheduler/offer-preferences.ts";
