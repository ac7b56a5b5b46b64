// What the core needs of others: time, randomness, a place for each instance, the scheduler's connection and the store.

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
   * Writes the entries, 1,000 at most and each key once: all together, or in their order. Resolves when all are kept; called again
   * only then.
   * If it rejects, the core is over: nothing leaves any more, and whoever is active next begins with what is kept.
   */
  keep(entries: readonly Kept[], onBehalfOf?: readonly UserRequest[]): Promise<void>;
  /** Sends a call, if there is a connection; the core waits for no answer. */
  send(action: SchedulerAction): void;
}

/** The services while they are active. */
export interface RunningServices extends Services {
  /** Resolves when what followed from it is kept. */
  take(input: Input): Promise<void>;
  /** No timer runs and nothing leaves after it; who still waits for a change is told by a rejection. */
  stop(): void;
}

/** @param entries all that is in the store, in any order */
export type StartServices = (ports: CorePorts, entries: Iterable<Kept>) => RunningServices;
