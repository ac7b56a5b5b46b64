// Side effects that the core requests. They run in order, each only after the state changes that caused it are
// persisted. A call can be lost with the connection; reconciliation after the next subscription repairs that.
import type { OfferOperation } from "../../../contract/types.ts";
import type { MarathonEvent } from "../parts.ts";

export type Action = SchedulerAction | { readonly kind: "event"; readonly event: MarathonEvent };

/** A task in a RECONCILE call. */
export interface AskedTask {
  readonly taskId: string;
  readonly agentId?: string;
}

/** Calls of the scheduler API. */
export type SchedulerAction =
  | {
      readonly kind: "accept";
      readonly offerIds: readonly string[];
      readonly operations: readonly OfferOperation[];
      readonly refuseSeconds: number;
    }
  | { readonly kind: "decline"; readonly offerIds: readonly string[]; readonly refuseSeconds: number }
  | { readonly kind: "accept-inverse-offers"; readonly offerIds: readonly string[] }
  | {
      readonly kind: "kill";
      readonly taskId: string;
      readonly agentId?: string;
      /** Defaults to the grace period that the task was launched with. */
      readonly graceSeconds?: number;
    }
  /** An empty list requests implicit reconciliation of all tasks. */
  | { readonly kind: "reconcile"; readonly tasks: readonly AskedTask[] }
  /**
   * Sets the framework's roles (UPDATE_FRAMEWORK). Sent on each subscription and before the first REVIVE in a new role.
   */
  | { readonly kind: "roles"; readonly roles: readonly string[] }
  | { readonly kind: "revive"; readonly roles: readonly string[] }
  | { readonly kind: "suppress"; readonly roles: readonly string[] };
