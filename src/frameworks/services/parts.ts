// How the parts of the services speak with each other. `core` decides what runs, `placement` makes tasks for offers, `api` is
// Marathon's REST API, `keeper` holds the state in the cluster's store; each can be had without the others in a test.

import type { Offer, OfferOperation } from "../../contract/types.ts";
import type { Result } from "../../kernel/result.ts";
import type { UserRequest } from "../../kernel/user-request.ts";
import type { PathId } from "./definitions/types.ts";
import type { Instance, InstanceTask, Place, RejectReason, RunSpec, ServicesState, Wanted } from "./model.ts";
import type { FindSecret } from "./placement/secrets.ts";

/** What HTTP and the command line ask the core for. */
export interface Services {
  /** As it is now; it never changes under a reader. */
  state(): ServicesState;
  /**
   * Changes what shall run, and begins the deployment that leads there. `change` sees the newest, fills in no versions and no
   * service ports, and may refuse. Resolves when the change is kept, before the deployment has ended.
   */
  change<Refused>(
    change: (wanted: Wanted, version: string) => Result<Wanted, Refused>,
    options?: ChangeOptions,
  ): Promise<Result<Changed, Refused | Locked>>;
  /** Ends instances; others take their place, unless `scale` lowers the number too. Ids that there are none of are left out. */
  kill(instanceIds: readonly string[], options?: KillOptions): Promise<Result<Killed, Locked>>;
  /** Ends a deployment: with a new one that leads back, or at once (`force`), with all as it is then. Undefined: there is none. */
  cancelDeployment(
    id: string,
    options: { readonly force: boolean },
  ): Promise<Result<Changed | undefined, Locked>>;
  /** Records the request in the audit log with the write that follows from `act`, which calls one method of this object. */
  onBehalfOf?<Value>(request: UserRequest, act: () => Value): Value;
  /** Starts it again without the delay after failures. False: it has none. */
  resetDelay(specId: PathId): boolean;
  /** What Marathon's event stream tells, as it happens. @returns what ends it */
  listen(listener: (event: MarathonEvent) => void): () => void;
}

export interface ChangeOptions {
  /** Ends the deployments that are in the way. */
  readonly force?: boolean;
  /** These start all their instances anew, though nothing in them changed. */
  readonly restart?: readonly PathId[];
  /** Deletes the persistent volumes of the apps and pods that the change deletes. Otherwise they are retained. */
  readonly deleteVolumes?: boolean;
}

export interface KillOptions {
  readonly scale?: boolean;
  /** Their volumes and reservations go too. */
  readonly wipe?: boolean;
  readonly force?: boolean;
}

export interface Changed {
  /** Absent where there was nothing to do. */
  readonly deploymentId?: string;
  readonly version: string;
  readonly wanted: Wanted;
}

export interface Killed {
  /** As they were when it was decided. */
  readonly instances: readonly Instance[];
  /** With `scale`. */
  readonly changed?: Changed;
}

/** Deployments work on the same apps: HTTP 409. */
export interface Locked {
  readonly kind: "locked";
  readonly deploymentIds: readonly string[];
}

/** `eventType`, `timestamp` and Marathon's fields of that type, as they go out. */
export interface MarathonEvent {
  readonly eventType: string;
  readonly timestamp: string;
  readonly [field: string]: unknown;
}

/** One attempt to give an instance a place. Pure: the same arguments give the same answer. */
export type PlaceInstance = (offer: OfferRest, request: PlacementRequest) => Placement;

/** An offer, and what of it is not used yet. */
export interface OfferRest {
  readonly offer: Offer;
  readonly left: Offer["resources"];
}

export interface PlacementRequest {
  readonly spec: RunSpec;
  /** Scheduled, or stopped with volumes that wait for it at its `place`. Its tasks are numbered with its `incarnation`. */
  readonly instance: Instance;
  /** Others of the same spec: constraints look at their places. The same list may come again with more at its end. */
  readonly neighbours: readonly Instance[];
  /** In [0, 1), drawn by the caller: spreads ports. */
  readonly random: () => number;
  readonly nowMs: number;
  /** Of values that the spec names as secrets. */
  readonly secret: FindSecret;
  readonly principal?: string;
  /** Of the leading master: agents in others are for those that ask for regions. Absent where there are no regions. */
  readonly homeRegion?: string;
}

export type Placement =
  | { readonly kind: "refused"; readonly reason: RejectReason }
  | {
      readonly kind: "placed";
      /** RESERVE and CREATE where volumes are made, then LAUNCH or LAUNCH_GROUP. */
      readonly operations: readonly OfferOperation[];
      readonly place: Place;
      readonly tasks: Readonly<Record<string, InstanceTask>>;
      readonly rest: OfferRest;
    };

/** Several processes may run; one is active. The others serve the API too, and pass requests on to it. */
export interface Leadership {
  now(): Leader;
  /** Ends this process' turn, if it has it. Another takes over; where there is none, this one does again. */
  abdicate(): void;
}

export interface Leader {
  /** Here only if it is this process. */
  readonly services?: Services;
  /** `host:port` of its API. Absent between two of them. */
  readonly address?: string;
}
