// The core's injected dependencies: clock, randomness, placement, the scheduler connection and the store.

import type { Clock, Random } from "../../../kernel/ports.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { PlaceInstance, Services } from "../parts.ts";
import type { FindSecret } from "../placement/secrets.ts";
import type { SchedulerAction } from "./actions.ts";
import type { Input } from "./inputs.ts";
import type { Kept } from "./kept.ts";

export interface CorePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly place: PlaceInstance;
  readonly secret: FindSecret;
  readonly principal?: string;
  /**
   * Writes up to 1,000 entries with distinct keys, either atomically or in order. Not called again until it has
   * resolved.
   * A rejection stops the core: it runs no more actions, and the next leader recovers from the store.
   */
  keep(entries: readonly Kept[], onBehalfOf?: readonly UserRequest[]): Promise<void>;
  /** Sends a scheduler call if connected. The core does not wait for a response. */
  send(action: SchedulerAction): void;
}

/** The services on the leader. */
export interface RunningServices extends Services {
  /** Resolves when the resulting state changes are persisted. */
  take(input: Input): Promise<void>;
  /** Cancels the timer, stops running actions and rejects pending requests. */
  stop(): void;
}

/** @param entries the entire store, in any order */
export type StartServices = (ports: CorePorts, entries: Iterable<Kept>) => RunningServices;
