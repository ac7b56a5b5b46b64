// The dependencies that every handler receives.
import type { Verbosity } from "../../../contract/verbosity.ts";
import type { Tracer } from "../../../kernel/ports.ts";
import type { JobsApiContext } from "../../jobs/api/context.ts";
import type { KeyStore } from "../../sdk/index.ts";
import type { OutsideClock } from "../../sdk/outside.ts";
import type { DefinitionSettings } from "../definitions/index.ts";
import type { EventHub } from "./event-hub.ts";
import type { UsedServices } from "./restricted.ts";
import type { Rights } from "./rights.ts";
import { timeText } from "./time-text.ts";
import type { Traffic } from "./traffic.ts";

export interface ApiContext extends JobsApiContext {
  readonly services: UsedServices;
  /** The client's rights, on routes that are authorized by path. */
  readonly rights?: Rights;
  readonly secretStore?: KeyStore;
  readonly settings: DefinitionSettings;
  readonly clock: OutsideClock;
  readonly tracer: Tracer;
  readonly events: EventHub;
  readonly traffic: Traffic;
  readonly verbosity: Verbosity;
  readonly about: About;
  /** Gives up leadership. */
  readonly abdicate: () => void;
}

/** Information about this server, for /v2/info and /v2/leader. */
export interface About {
  /** The Tepui version. */
  readonly version: string;
  /** The advertised `host:port`. */
  readonly address: string;
  /** `host:port` of each master. */
  readonly masters: readonly string[];
}

export function nowText({ clock }: Pick<ApiContext, "clock">): string {
  return timeText(clock.wallMs());
}

/** Publishes an event that originates in the API instead of the core. */
export function publish(context: ApiContext, eventType: string, fields: object): void {
  context.events.publish({ ...fields, eventType, timestamp: nowText(context) });
}
