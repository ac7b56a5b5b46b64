// What all handlers have.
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
  /** Of the requesting user, on routes that are authorized by path. */
  readonly rights?: Rights;
  readonly secretStore?: KeyStore;
  readonly settings: DefinitionSettings;
  readonly clock: OutsideClock;
  readonly tracer: Tracer;
  readonly events: EventHub;
  readonly traffic: Traffic;
  readonly verbosity: Verbosity;
  readonly about: About;
  /** Ends this process' turn as the active one. */
  readonly abdicate: () => void;
}

/** What it says of itself. */
export interface About {
  /** Tepui's. */
  readonly version: string;
  /** `host:port` at which others reach it. */
  readonly address: string;
  /** `host:port` of each. */
  readonly masters: readonly string[];
}

export function nowText({ clock }: Pick<ApiContext, "clock">): string {
  return timeText(clock.wallMs());
}

/** Tells event streams of something that only this API knows. */
export function publish(context: ApiContext, eventType: string, fields: object): void {
  context.events.publish({ ...fields, eventType, timestamp: nowText(context) });
}
