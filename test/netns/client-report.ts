// The messages between the lab and its client processes.

import type { History } from "../../simulations/checkers/linearizability/history.ts";
import type { FlagsInput, RegisterInput } from "../../simulations/checkers/linearizability/models.ts";
import type { StoreListing, StoreWatchEvent } from "../../src/frameworks/sdk/index.ts";

export interface ClientPlan {
  readonly name: string;
  readonly seed: number;
  /** `host:port` of every master's API. */
  readonly masters: readonly string[];
  /** Framework ids. */
  readonly registers: readonly string[];
}

export type ClientRegisterInput = RegisterInput<string | number | null>;
export type RegisterHistory = History<ClientRegisterInput, string | number | null>;
export type FlagHistory = History<FlagsInput, readonly string[] | null>;

/** Each value is written once. */
export interface StoreWrite {
  readonly value: string;
  /** The version that a compare-and-set expected. */
  readonly expected?: number;
  /** The revision, if the write succeeded. */
  readonly outcome: number | "rejected" | "unknown";
}

export interface StoreReport {
  readonly operations: ReturnType<RegisterHistory["operations"]>;
  readonly writes: readonly StoreWrite[];
  /** What a watch has delivered since the lab's start, at least up to `listing`. */
  readonly events: readonly StoreWatchEvent[];
  /** Read after the client's last write. */
  readonly listing: StoreListing;
  readonly retries: number;
}

/** A message from a client. */
export type ClientReport =
  /** Sent periodically. */
  | { readonly kind: "progress"; readonly answered: number }
  | {
      readonly kind: "end";
      readonly registers: ReturnType<RegisterHistory["operations"]>;
      readonly flags: ReturnType<FlagHistory["operations"]>;
      readonly store: StoreReport;
      /** Unexpected error responses. */
      readonly problems: readonly string[];
    };

/** The name prefix of frameworks that act as flags. */
export const FLAG_PREFIX = "flag-";
export const FLAGS_KEY = "frameworks";
