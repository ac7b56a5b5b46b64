// Interfaces between the modules of the services framework, so that each can be tested alone. `core` decides which
// instances run, `placement` builds tasks from offers, and `api` serves Marathon's REST API.

import type { OfferOperation } from "../../contract/types.ts";
import type { Result } from "../../kernel/result.ts";
import type { UserRequest } from "../../kernel/user-request.ts";
import type { Peers } from "../../placement/peers.ts";
import type { ClaimRegistry } from "../runtime/claim-registry.ts";
import type { Quarantine } from "../runtime/records/quarantine.ts";
import type { Now } from "../runtime/steady-time.ts";
import type { OpenOffer } from "../sdk/placement/offer.ts";
import type { AdmissionVerdict } from "../sdk/pure.ts";
import type { PathId } from "../shared/definitions/types.ts";
import type { Place } from "../shared/placement/place.ts";
import type { FindSecret, FindSecretVersion } from "../shared/tasks/secrets.ts";
import type { Release, ReleaseAmendment, ReleasePlan, ReleasePorts } from "./core/applications/model.ts";
import type { DesiredState, Instance, InstanceTask, RejectReason, RunSpec, ServicesState } from "./model.ts";

/** The core's interface for the REST API and the CLI. */
export interface Services {
  /** The registry of published ports and host names. Absent if the core runs without masters. */
  readonly claims?: ClaimRegistry | undefined;
  /** The services that `state` lacks although they exist. */
  readonly quarantine?: Quarantine | undefined;
  /** Absent if the core runs without masters. */
  readonly checkReplacement?: CheckReplacement | undefined;
  /** Absent if the core runs without the jobs. */
  readonly releases?: ReleaseSupport | undefined;
  /** Returns an immutable snapshot. */
  state(): ServicesState;
  /** The time on the clocks that the state uses. */
  now(): Now;
  /**
   * Changes the desired state and starts a deployment. `change` receives the latest state and can reject the change;
   * the core assigns versions and service ports. Resolves when the change is persisted, before the deployment finishes.
   */
  change<ChangeError>(
    change: (desired: DesiredState, version: string) => Result<DesiredState, ChangeError>,
    options?: ChangeOptions,
  ): Promise<Result<ChangeResult, ChangeError | DeploymentConflict>>;
  /** Kills instances. They are replaced unless `scale` also lowers the instance count. Unknown ids are ignored. */
  kill(
    instanceIds: readonly string[],
    options?: KillOptions,
  ): Promise<Result<KillResult, DeploymentConflict>>;
  /** Resolves to false if the release is no longer the latest, or is past that point. */
  amendRelease?(release: Release, amendment: ReleaseAmendment): Promise<boolean>;
  /** Resolves to the refusal, if any, once the request is persisted. */
  changeMember(request: MemberRequest): Promise<string | undefined>;
  /** Rolls a deployment back. The result is undefined if there is no such deployment, or nothing to roll back to. */
  cancelDeployment(
    id: string,
    options: CancelOptions,
  ): Promise<Result<ChangeResult | undefined, DeploymentConflict>>;
  /** Continues an update that waits with canaries. Without `force`, they must be healthy. */
  promote(specId: PathId, options: { readonly force: boolean }): Promise<Result<Promotion, PromotionRefusal>>;
  /** Reads the list of agents again. Absent if the core runs without masters. */
  refreshAgents?(): Promise<void>;
  /** Starts to move the instances of these run specs that spoil the spread. Omits the run specs that need no move. */
  rebalance(specIds: readonly PathId[], options: { readonly dryRun: boolean }): Promise<RebalancePlan>;
  /**
   * Records the request in the audit log, together with the write caused by `act`. `act` must call one method of this
   * object.
   */
  onBehalfOf?<Value>(request: UserRequest, act: () => Value): Value;
  /** Resets the launch backoff. Returns false if the run spec has none. */
  resetDelay(specId: PathId): boolean;
  /**
   * Subscribes to Marathon's event stream.
   * @returns a function that unsubscribes
   */
  listen(listener: (event: MarathonEvent) => void): () => void;
}

export interface ReleaseSupport extends Pick<ReleasePorts, "jobs" | "hasVolume"> {
  /** False until the upgrade is finalized, because the previous version would leave a release half done. */
  isSupported(): Promise<boolean>;
  readonly secretVersion: FindSecretVersion;
}

export interface CancelOptions {
  /** Stops the deployment, and rolls back only its canaries. */
  readonly force: boolean;
  /** Rolls back only this run spec and the dependents that still wait for it. The deployment continues with the others. */
  readonly specId?: PathId;
  /** Leaves the steps that have finished as they are. */
  readonly keepsFinished?: boolean;
}

export interface ChangeOptions {
  /** Supersedes conflicting deployments. */
  readonly force?: boolean;
  /** A deployment locks only the run specs that it has not finished, and continues with those that the change leaves alone. */
  readonly isScoped?: boolean;
  /** The change rolls these run specs back. It supersedes a scaling, and has no canaries. */
  readonly rollback?: readonly PathId[];
  /** The change is recorded as this release, which also changes jobs. */
  readonly release?: ReleasePlan;
  /** Run specs to restart even though their definitions are unchanged. */
  readonly restart?: readonly PathId[];
  /** The run specs in `restart` resolve their image tags in the registry again. */
  readonly pull?: boolean;
  /** Deletes the persistent volumes of the apps and pods that the change deletes. Otherwise they are retained. */
  readonly deleteVolumes?: boolean;
  /** If the change would stop instances before their replacements start, it calls this and changes nothing. */
  readonly onChecks?: (checks: readonly ReplacementCheck[]) => void;
}

/** Asks whether an instance of `spec` could start once `instances` have stopped. */
export interface ReplacementCheck {
  /** Unique among the checks of the run spec. */
  readonly key: string;
  readonly frameworkId: string;
  readonly homeRegion: string | undefined;
  readonly spec: RunSpec;
  readonly instances: readonly Instance[];
  /** Set if volumes tie the replacement to this agent. */
  readonly agentId: string | undefined;
  /** The instances that remain. Counted only when the check is requested. */
  readonly peers?: Peers;
}

/** Never rejects. */
export type CheckReplacement = (check: ReplacementCheck) => Promise<AdmissionVerdict>;

export interface MemberRequest {
  readonly instanceId: string;
  readonly action: "restart" | "replace";
  readonly force: boolean;
}

export interface KillOptions {
  readonly scale?: boolean;
  /** Also destroys the instances' volumes and reservations. */
  readonly wipe?: boolean;
  readonly force?: boolean;
}

export interface ChangeResult {
  /** Absent if no deployment was needed. */
  readonly deploymentId?: string;
  readonly version: string;
  readonly desired: DesiredState;
}

export interface Promotion {
  readonly deploymentId: string;
  readonly version: string;
}

export interface PromotionRefusal {
  readonly kind: "no-canaries" | "unhealthy";
}

export interface KillResult {
  /** The instances as they were before the kill. */
  readonly instances: readonly Instance[];
  /** Set with `scale`. */
  readonly changed?: ChangeResult;
}

export interface RebalancePlan {
  readonly moves: readonly Move[];
  /** Run specs that are unevenly spread, but cannot move now. */
  readonly skipped: readonly { readonly service: PathId; readonly reason: string }[];
}

export interface Move {
  readonly service: PathId;
  readonly instance: string;
  /** Host names. Offers decide where the replacement runs, so `to` is a forecast. */
  readonly from: string;
  readonly to: string;
  /** Set if the agent has a name other than its hostname. */
  readonly fromName?: string;
  readonly toName?: string;
}

/** Running deployments affect the same run specs (HTTP 409). */
export interface DeploymentConflict {
  readonly kind: "locked";
  readonly deploymentIds: readonly string[];
  /** Set if `force` does not help. */
  readonly reason?: string;
}

/** An event as it is sent on the event stream, with Marathon's fields for its type. */
export interface MarathonEvent {
  readonly eventType: string;
  readonly timestamp: string;
  readonly [field: string]: unknown;
}

/** Tries to place one instance on an offer. A pure function. */
export type PlaceInstance = (offer: OpenOffer, request: PlacementRequest) => InstanceMatch;

export interface PlacementRequest {
  readonly spec: RunSpec;
  /** A queued instance. If it has volumes, `place` says where they are. Its `incarnation` goes into the task ids. */
  readonly instance: Instance;
  /** Where the other instances of the run spec are. */
  readonly peers: Peers;
  /** Returns a number in [0, 1). Used to pick random ports. */
  readonly random: () => number;
  readonly nowMs: number;
  /** Looks up the secrets that the run spec references. */
  readonly secret: FindSecret;
  readonly principal?: string | undefined;
  /**
   * The leading master's region. Agents in other regions match only run specs with a region constraint. Absent if
   * regions are not configured.
   */
  readonly homeRegion?: string | undefined;
}

export type InstanceMatch =
  | { readonly kind: "rejected"; readonly reason: RejectReason }
  | {
      readonly kind: "placed";
      /** RESERVE and CREATE for new volumes, then LAUNCH or LAUNCH_GROUP. */
      readonly operations: readonly OfferOperation[];
      readonly place: Place;
      readonly tasks: Readonly<Record<string, InstanceTask>>;
      readonly remaining: OpenOffer;
    };

/** Leader election among the services processes. Standbys also serve the API and proxy requests to the leader. */
export interface Leadership {
  now(): Leader;
  /** Gives up leadership if this process has it. Without a standby, this process is elected again. */
  abdicate(): void;
}

export interface Leader {
  /** This process holds the lease, even if its services are still recovering. */
  readonly isLeader?: boolean;
  /** Set while the services are active in this process. */
  readonly services?: Services | undefined;
  /** `host:port` of the leader's API. Absent while there is no leader. */
  readonly address?: string | undefined;
}
