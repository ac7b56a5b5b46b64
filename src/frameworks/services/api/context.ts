// The dependencies that every handler receives.

import type { Verbosity } from "../../../http/verbosity.ts";
import type { Logger } from "../../../kernel/ports.ts";
import type { KeyStore, PlatformClock } from "../../sdk/index.ts";
import type { RequestCounter } from "../../shared/api/request-counter.ts";
import type { JobSecrets } from "../../shared/api/secret-users.ts";
import type { Rights } from "../../shared/auth/rights.ts";
import type { OtherWorkloads } from "../../shared/definitions/one-writer.ts";
import type { DefinitionSettings } from "../definitions/index.ts";
import type { IngressController } from "../ingress/http/controller.ts";
import type { HandlerServices } from "./auth/restricted-services.ts";
import type { EventHub } from "./event-hub.ts";
import { toTimestamp } from "./render/timestamp.ts";

export interface ApiContext extends ProcessContext {
  readonly services: HandlerServices;
}

/** The context of the routes that work without the services, because all frameworks depend on them. */
export interface ProcessContext {
  readonly services?: HandlerServices | undefined;
  /** The client's rights, on routes that are authorized by path. */
  readonly rights?: Rights | undefined;
  readonly secretStore?: KeyStore | undefined;
  /** Resolves to true when new versions of services and jobs get the secrets of this revision, or to false after a timeout. */
  readonly awaitSecrets?: ((revision: number) => Promise<boolean>) | undefined;
  readonly jobSecrets?: JobSecrets | undefined;
  readonly ingress?: IngressController | undefined;
  /** The workloads of other frameworks that write to volumes. */
  readonly otherWorkloads?: OtherWorkloads | undefined;
  readonly settings: DefinitionSettings;
  readonly clock: PlatformClock;
  readonly logger: Logger;
  readonly events: EventHub;
  readonly traffic: RequestCounter;
  readonly verbosity: Verbosity;
  readonly serverInfo: ServerInfo;
  /** Gives up leadership. */
  readonly abdicate: () => void;
}

/** Information about this server, for /v2/info and /v2/leader. */
export interface ServerInfo {
  /** The Tepui version. */
  readonly version: string;
  /** The advertised `host:port`. */
  readonly address: string;
  /** `host:port` of each master. */
  readonly masters: readonly string[];
}

export function currentTimestamp({ clock }: Pick<ApiContext, "clock">): string {
  return toTimestamp(clock.wallMs());
}

/** Publishes an event that originates in the API instead of the core. */
export function publish(context: ApiContext, eventType: string, fields: object): void {
  context.events.publish({ ...fields, eventType, timestamp: currentTimestamp(context) });
}
