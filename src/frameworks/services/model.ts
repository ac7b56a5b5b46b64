// The services' data model: desired state, instances and deployments. Only the core modifies it; placement, the API and
// the CLI read it.

import type { Offer } from "../../contract/types.ts";
import type { HostRef } from "../../kernel/agents/name.ts";
import type { KillReason } from "../../kernel/declarations/kill-cause.ts";
import type { LaunchFailureCode, TaskEnd } from "../../kernel/declarations/launch-failure.ts";
import type { Skip } from "../../kernel/declarations/skips.ts";
import type { SecretVersions } from "../../kernel/secret-versions.ts";
import type { Skewed } from "../runtime/steady-time.ts";
import type { PathId } from "../shared/definitions/types.ts";
import type { Place } from "../shared/placement/place.ts";
import type { Applications } from "./core/applications/model.ts";
import type { AppDefinition, Autoscaling, PodDefinition } from "./definitions/types.ts";

/** One version of an app or a pod. */
export type RunSpec = (
  | { readonly kind: "app"; readonly definition: AppDefinition }
  | {
      readonly kind: "pod";
      readonly definition: PodDefinition;
      /**
       * The newest version that changed more than the instance count, like an app's `versionInfo.lastConfigChangeAt`.
       */
      readonly lastConfigChangeAt?: string;
    }
) & {
  /** On a stored version: the root group version in which the run spec was deleted. */
  readonly deletedAt?: string;
  /** On a stored version: the oldest of the versions directly before it that were removed from the history. */
  readonly removedSince?: string;
  /**
   * On a stored version: all its instances were once healthy and ready at the same time. Older releases did not record
   * it.
   */
  readonly wasHealthy?: true;
  /** On a stored version: a rollback has left it, so later rollbacks skip it and the older versions that run the same. */
  readonly isRolledBack?: true;
  /** On a stored version: its instances kept crashing, and have not recovered. No rollback chooses its configuration. */
  readonly keptCrashing?: true;
  /** On a stored version: how its latest deployment ended. Older releases did not record it. */
  readonly lastDeployment?: DeploymentRecord;
  /** On a stored version: the task that has run its release step. */
  readonly releaseTaskId?: string;
  /** On a stored version: the host whose directories have its data. */
  readonly dataHost?: string;
  /** Absent without an image, and for a service from an older release until it is deployed with a pull. */
  readonly imagePolicy?: ImagePolicy;
  /** The values that its tasks get. For a secret that is absent here, a task gets the value at its launch. */
  readonly secretVersions?: SecretVersions;
  /** The principal that created the service, or that first deployed one from an older release again. */
  readonly createdBy?: string;
};

/**
 * `superseded`: a newer deployment has taken over the unfinished work. `failed`: a release step has failed. Releases before
 * log format 16 recorded a rollback as `superseded`.
 */
export type DeploymentOutcome = "finished" | "superseded" | "canceled" | "rolled-back" | "failed";

export interface DeploymentRecord {
  readonly id: string;
  readonly outcome: DeploymentOutcome;
  /** Why it has failed or was rolled back. */
  readonly reason?: string;
  /** The version that has superseded it. Absent if the service was deleted. */
  readonly nextVersion?: string;
}

/** How a version uses its images. A version with a policy is pinned to the first digest that its tasks report. */
export interface ImagePolicy {
  /** The image's HEALTHCHECK applies, and the default grace period is Docker's. */
  readonly hasImageDefaults?: true;
  /** Agents pull each image until the version is pinned. */
  readonly pulls?: true;
  /** By image name. Up to date only on a stored version. */
  readonly digests?: Readonly<Record<string, string>>;
  /** The digests of the previous version. This version runs them if the registry does not resolve a tag. */
  readonly fallbacks?: Readonly<Record<string, string>>;
}

/** A group of apps, pods and subgroups. Membership follows from their path ids. */
export interface Group {
  readonly id: PathId;
  readonly dependencies: readonly PathId[];
  readonly enforceRole?: boolean;
  /** Time of the last change. Like all versions, an RFC 3339 timestamp with milliseconds. */
  readonly version: string;
}

/** The desired state. Immutable: each change creates a new one. */
export interface DesiredState {
  /** Always contains the root group `/`. */
  readonly groups: ReadonlyMap<PathId, Group>;
  readonly specs: ReadonlyMap<PathId, RunSpec>;
}

export type Condition =
  | "Scheduled"
  | "Provisioned"
  | "Staging"
  | "Starting"
  | "Running"
  | "Killing"
  | "Unreachable"
  | "UnreachableInactive"
  | "Finished"
  | "Failed"
  | "Killed"
  | "Error"
  | "Dropped"
  | "Gone"
  | "Unknown";

/** `Stopped` kills the instance and retains its volumes. `Decommissioned` kills it and destroys them. */
export type Goal = "Running" | "Stopped" | "Decommissioned";

/**
 * Why a restart policy has stopped an instance. `restarting` keeps the restarts of a run spec on every agent until the
 * next offer of the instance's agent.
 */
export type Outcome = "complete" | "failed" | "restarting";

/** One replica of an app or a pod. It retains its id across relaunches. */
export interface Instance extends Skewed {
  /** For example, `web_front.instance-UUID`. */
  readonly id: string;
  readonly specId: PathId;
  readonly specVersion: string;
  /** Only in a service with members. */
  readonly member?: Member;
  /** Number of launches so far. It is the suffix of the task ids. */
  readonly incarnation: number;
  /** Added to the suffix after a restore, which loses the count of the latest launches. */
  readonly idBase?: number;
  /** The role of its volumes, if they were found after a restore. Its version may then be unknown. */
  readonly volumeRole?: string;
  readonly condition: Condition;
  readonly goal: Goal;
  /** When the instance entered its condition. Like all times in this file, in wall-clock milliseconds; see `Skewed`. */
  readonly since: number;
  /** Only with persistent volumes: when it was first launched. */
  readonly firstLaunchedAt?: number;
  /** RELAUNCH_AFTER_TIMEOUT replaced it. Its volumes are retained, but it is not started again. */
  readonly isReplaced?: true;
  /** A rebalance stops it once its replacement on another agent is ready. */
  readonly isMoving?: true;
  /** It is `Killing` only because the master has announced its preemption. */
  readonly notice?: { readonly since: number; readonly killAtMs: number };
  /** Only with the goal `Stopped`. */
  readonly outcome?: Outcome;
  /** The exits that count towards a restart policy's attempts, in one config version. The times are steady. */
  readonly restarts?: {
    readonly version: string;
    readonly count: number;
    readonly times?: readonly number[];
  };
  /** Absent until the instance is placed. */
  readonly place?: Place;
  /** By container name, which is `_app` for an app. Empty until the instance is placed. */
  readonly tasks: Readonly<Record<string, InstanceTask>>;
}

export interface Member {
  /** From 1. */
  readonly number: number;
  /**
   * `new`: it starts with the service. `added`: it joins members that have been ready. `replacing`: it waits until its volumes
   * are set aside. `replaced`: it starts with empty ones. `existing`: it has been ready since.
   */
  readonly state: "new" | "added" | "replacing" | "replaced" | "existing";
  /** The latest launch that became ready. */
  readonly readyIncarnation?: number;
}

export interface InstanceTask extends TaskEnd {
  /** For example, `web_front.instance-UUID._app.1`. */
  readonly id: string;
  /** The latest Mesos task state, such as TASK_RUNNING. Absent before the first status update. */
  readonly state?: string;
  readonly message?: string;
  readonly stagedAt?: number;
  readonly startedAt?: number;
  /** In the order of the definition's ports, with 0 for a port that has no host port. */
  readonly hostPorts: readonly number[];
  readonly ipAddresses: readonly IpAddress[];
  /** The agent's id of the container. Absent before the first status update. */
  readonly containerId?: string;
  /** The combined health check result. Absent without health checks and before the first result. */
  readonly health?: Health;
  /** The agent runs the image's HEALTHCHECK. */
  readonly hasImageCheck?: true;
  /** The result of each health check if the app has several. Null before a check's first result. */
  readonly checks?: readonly (Health | null)[];
  /** False from launch until the readiness checks pass. Absent without readiness checks. */
  readonly isReady?: boolean;
  /** Adopted after a restore. It runs a version that was lost, which may differ from the instance's. */
  readonly isVersionLost?: true;
  /** Why the scheduler kills it. The KILL may be sent later, or by the next leader. */
  readonly kill?: KillReason;
}

export interface IpAddress {
  readonly ipAddress: string;
  readonly protocol: "IPv4" | "IPv6";
}

export interface Health {
  readonly isHealthy: boolean;
  readonly consecutiveFailures: number;
  readonly firstSuccess?: number;
  readonly lastSuccess?: number;
  readonly lastFailure?: number;
  readonly lastFailureCause?: string;
  /** Neither the task nor its agent has responded, so the task may still serve. */
  readonly isUnconfirmed?: true;
}

export type DeploymentActionName =
  | "StartApplication"
  | "StopApplication"
  | "ScaleApplication"
  | "RestartApplication"
  | "StartPod"
  | "StopPod"
  | "ScalePod"
  | "RestartPod";

export interface DeploymentAction {
  readonly action: DeploymentActionName;
  readonly specId: PathId;
}

export interface Deployment extends Skewed {
  readonly id: string;
  /** The target version. */
  readonly version: string;
  readonly steps: readonly (readonly DeploymentAction[])[];
  /** Index of the current step. */
  readonly step: number;
  readonly startedAt: number;
  /** The affected run specs before and after the deployment. Undefined means that the run spec does not exist. */
  readonly before: ReadonlyMap<PathId, RunSpec | undefined>;
  readonly after: ReadonlyMap<PathId, RunSpec | undefined>;
  /** The run specs whose old instances keep running, because the check of their replacements has not passed. */
  readonly held?: Readonly<Record<PathId, { readonly isRefused: boolean; readonly reason: string }>>;
  /** The run specs whose new version has not been promoted yet. */
  readonly canaries?: Readonly<Record<PathId, Canaries>>;
  /** Set while the current step waits only for the promotion of healthy canaries. In steady time. */
  readonly pausedAt?: number;
  /** Set while the current step waits only for old instances to exit. In steady time. It counts as a pause. */
  readonly stoppingAt?: number;
  /** The length of the earlier pauses. They count toward no timeout. */
  readonly pausedMs?: number;
  /** By run spec: how many old instances a restart policy has ended. They are not repaired. */
  readonly ended?: Readonly<Record<PathId, number>>;
  /** By run spec: the version whose release step has not succeeded yet. */
  readonly releases?: Readonly<Record<PathId, string>>;
  /** New services without checks are watched too. Marathon counts them as deployed as soon as they run. */
  readonly watchesNew?: true;
}

export interface Canaries {
  /** The version that keeps its full count until the promotion. */
  readonly stableVersion: string;
  /** Set while all canaries are healthy. In steady time. */
  readonly healthySince?: number;
}

/** Why an offer was not used, in the order in which Marathon checks. */
export type RejectReason =
  | "UnfulfilledRole"
  | "UnfulfilledConstraint"
  | "NoCorrespondingReservationFound"
  | "AgentMaintenance"
  | "InsufficientCpus"
  | "InsufficientMemory"
  | "InsufficientDisk"
  | "InsufficientGpus"
  | "InsufficientPorts"
  | "DeclinedScarceResources";

/** The launch backoff of a failing run spec. */
export interface Delay extends Skewed {
  readonly specVersion: string;
  readonly ms: number;
  readonly until: number;
}

export interface TaskFailure extends Skewed, TaskEnd, HostRef {
  readonly taskId: string;
  readonly state: string;
  readonly message: string;
  readonly launchFailure?: LaunchFailureCode;
  readonly specVersion: string;
  readonly at: number;
  /** Over all versions of the run spec: the failures that its tasks caused, and those that were for lack of memory. */
  readonly crashes?: number;
  readonly oomKills?: number;
}

/** What the scheduler has decided not to do for a run spec. */
export interface Skips {
  readonly skips: readonly Skip[];
}

/** The state of a run spec's autoscaling. */
export interface Autoscaler {
  readonly policy: Autoscaling;
  /** The version of the run spec that has this policy. */
  readonly version: string;
  /** The stabilization window. */
  readonly lower: readonly LowerCount[];
  /** Why the count does not follow the use. */
  readonly status?: string;
  /** The latest ones, oldest first. */
  readonly decisions: readonly {
    readonly at: number;
    readonly from: number;
    readonly to: number;
    readonly reason: string;
  }[];
}

/** No recommendation since `since`, in steady time, was above `count`. */
export interface LowerCount {
  readonly count: number;
  readonly since: number;
}

export interface OfferStatistics {
  readonly processed: number;
  readonly unused: number;
  readonly lastUsedAt?: number;
  readonly lastUnusedAt?: number;
  /** Rejections since the last REVIVE, and since the last launch. */
  readonly lastOffers: ReadonlyMap<RejectReason, Rejections>;
  readonly sinceLaunch: ReadonlyMap<RejectReason, Rejections>;
  /** The latest unused offer of each agent since the last launch. */
  readonly unusedOffers: readonly UnusedOffer[];
}

export interface UnusedOffer {
  readonly offer: Offer;
  readonly reason: RejectReason;
  readonly at: number;
}

export interface Rejections {
  readonly processed: number;
  readonly declined: number;
}

export interface ServicesState {
  readonly frameworkId?: string;
  readonly desired: DesiredState;
  /** Version history by run spec, oldest first. Includes recently deleted run specs. */
  readonly versions: ReadonlyMap<PathId, ReadonlyMap<string, RunSpec>>;
  readonly instances: ReadonlyMap<string, Instance>;
  readonly instancesOf: ReadonlyMap<PathId, ReadonlySet<string>>;
  readonly deployments: ReadonlyMap<string, Deployment>;
  readonly applications?: Applications;
  readonly delays: ReadonlyMap<PathId, Delay>;
  readonly lastFailures: ReadonlyMap<PathId, TaskFailure>;
  /** By run spec: the instances that are due, but not created yet because the launch queue has no room. */
  readonly deferred?: ReadonlyMap<PathId, number>;
  /** Not persisted: the statistics reset on failover. */
  readonly offers: ReadonlyMap<PathId, OfferStatistics>;
}
