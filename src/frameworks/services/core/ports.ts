// The core's injected dependencies: clock, randomness, placement, the scheduler connection and the store.

import type { RuntimePorts } from "../../runtime/core.ts";
import type { Adopter } from "../../runtime/survivors.ts";
import type { Demand, DisruptionBudgets } from "../../sdk/pure.ts";
import type { FindSecret } from "../../shared/tasks/secrets.ts";
import type { PlaceInstance, Services } from "../interfaces.ts";
import type { ServicesState } from "../model.ts";
import type { Input } from "./inputs.ts";
import type { StateEntry } from "./state/entries.ts";

export interface CorePorts extends RuntimePorts<StateEntry> {
  readonly place: PlaceInstance;
  readonly secret: FindSecret;
  readonly principal?: string;
}

/** Lookups in the state, which the next core step changes. */
export interface LiveState {
  readonly instances: Pick<ServicesState["instances"], "get">;
  readonly versions: Pick<ServicesState["versions"], "get">;
}

/** The services on the leader. */
export interface RunningServices extends Services {
  /** Resolves when the resulting state changes are persisted. */
  handle(input: Input): Promise<void>;
  readonly adopter: Adopter;
  /** For frequent readers. After each `state()`, the core copies every collection that it changes. */
  liveState(): LiveState;
  /** Whether the next offers need the list of named volumes. */
  needsVolumes(): boolean;
  demand(): readonly Demand[];
  budgets(): DisruptionBudgets;
  /** Cancels the timer, stops running actions and rejects pending requests. */
  stop(cause?: Error): void;
}

/** @param entries the entire store, in any order */
export type StartServices = (ports: CorePorts, entries: Iterable<StateEntry>) => RunningServices;
