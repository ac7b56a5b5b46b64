// Docker's services. Each is an app of Tepui's services, and a record of what the client requested.
import type { Skewed } from "../../runtime/steady-time.ts";
import type { AppDefinition, ServicesState } from "../../services/public.ts";
import type { Warn } from "../containers/request/decode.ts";
import type { Caller } from "../http/caller.ts";
import type { PublishedPort } from "../model.ts";
import type { ServiceSpec } from "./spec/types.ts";

/** On an app: the id of its service. An app without it is not the service's, even at the same path. */
export const SERVICE_ID_LABEL = "TEPUI_DOCKER_SERVICE";
/** On an app: the digest of the revision that it was built from. */
export const REVISION_LABEL = "TEPUI_DOCKER_REVISION";

export interface Revision {
  readonly spec: ServiceSpec;
  /** The reference that the tasks run. */
  readonly image: string;
  /** Revisions with the same digest share their tasks. */
  readonly digest: string;
}

export interface ServiceRecord extends Revision {
  readonly id: string;
  readonly namespace: string;
  readonly name: string;
  readonly appId: string;
  /** Docker's `Version.Index`. */
  readonly index: number;
  readonly createdAt: number;
  readonly updatedAt: number;
  /** In the order of `EndpointSpec.Ports`. */
  readonly ports: readonly PublishedPort[];
  readonly previous?: Revision | undefined;
  /** The latest revisions whose tasks were replaced, newest first. `tepui service rollback` can return to them. */
  readonly replaced?: readonly Revision[];
  /** Set if the latest change replaced the tasks. */
  readonly update?: Update | undefined;
}

interface Update extends Skewed {
  readonly startedAt: number;
  readonly completedAt?: number;
  /** Why this update is a rollback. */
  readonly rollback?: string | undefined;
}

/** A record whose `spec` has the app's current replicas and image. */
export interface Service extends ServiceRecord {
  readonly app: AppDefinition;
  readonly state: ServicesState;
}

export interface ServiceChange {
  readonly caller: Caller;
  readonly warn: Warn;
}

export interface SwarmServices {
  /** Throws 503 until the services scheduler is active. */
  list(namespace: string): readonly Service[];
  /** @returns the id */
  create(change: ServiceChange, spec: ServiceSpec): Promise<string>;
  /** Rejects if the service has changed since `service.index`. */
  update(change: ServiceChange, service: Service, spec: ServiceSpec): Promise<void>;
  rollBack(change: ServiceChange, service: Service, reason: string): Promise<void>;
  remove(caller: Caller, service: Service): Promise<void>;
  /** Brings records and published ports up to date with the apps, and rolls failed updates back. Never rejects. */
  synchronize(): Promise<void>;
}
