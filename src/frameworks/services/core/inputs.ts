// Events that the core consumes. User requests arrive through `Services` instead.
import type { InverseOffer, Offer, TaskStatus } from "../../../contract/types.ts";

export type Input =
  /** Also sent after a master failover: earlier offers are invalid, and tasks must be reconciled. */
  | { readonly kind: "subscribed"; readonly frameworkId: string; readonly homeRegion?: string }
  | { readonly kind: "disconnected" }
  | { readonly kind: "offers"; readonly offers: readonly Offer[] }
  | { readonly kind: "rescinded"; readonly offerId: string }
  /** Agents are scheduled for maintenance, and their instances should be replaced first. */
  | { readonly kind: "inverse-offers"; readonly offers: readonly InverseOffer[] }
  /** Acknowledge the update only after the promise from `handle` has resolved. */
  | { readonly kind: "status"; readonly status: TaskStatus }
  /**
   * A result of a health check that the scheduler runs itself. Results of Mesos health checks arrive in status updates.
   */
  | {
      readonly kind: "health";
      readonly taskId: string;
      /** Index in the app's health checks. */
      readonly check: number;
      readonly isHealthy: boolean;
      /** Reported as `lastFailureCause`. */
      readonly cause?: string;
      /** The check reached `maxConsecutiveFailures`, so the instance must be killed. */
      readonly isGivenUp?: boolean;
    }
  /** The combined result of a task's readiness checks. */
  | { readonly kind: "readiness"; readonly taskId: string; readonly isReady: boolean }
  /** The core's timer fired. */
  | { readonly kind: "time" };
