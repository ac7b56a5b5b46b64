// What the services know at one moment: what shall run, what does, and the deployments that lead from one to the other. Only
// the core changes it; placement, HTTP and the command line read it.
import type { Offer } from "../../contract/types.ts";
import type { AppDefinition, PathId, PodDefinition } from "./definitions/types.ts";

/** An app or a pod, in one version. */
export type RunSpec = (
  | { readonly kind: "app"; readonly definition: AppDefinition }
  | {
      readonly kind: "pod";
      readonly definition: PodDefinition;
      /** As an app's `versionInfo` has it: the newest version that changed more than the number of instances. */
      readonly lastConfigChangeAt?: string;
    }
) & {
  /** Of a version that is remembered: from this version of the whole on nothing of that id should run. */
  readonly deletedAt?: string;
  /** Of a stored version: all its instances were healthy and ready at one time. Older releases did not record it. */
  readonly wasHealthy?: true;
};

/** A folder of apps, pods and further groups. What is in it says so by its id. */
export interface Group {
  readonly id: PathId;
  readonly dependencies: readonly PathId[];
  readonly enforceRole?: boolean;
  /** RFC 3339, in milliseconds, as all versions: when it was changed last. */
  readonly version: string;
}

/** All that shall run. Each change makes a new one, and a deployment. */
export interface Wanted {
  /** There is always `/`. */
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

/** `Stopped`: it ends, and its volumes wait for it. `Decommissioned`: it ends and leaves nothing. */
export type Goal = "Running" | "Stopped" | "Decommissioned";

/** One of the copies of an app or a pod that shall run. It keeps its id when it is started again on its volumes. */
export interface Instance {
  /** `web_front.instance-` and a UUID. */
  readonly id: string;
  readonly specId: PathId;
  readonly specVersion: string;
  /** The number at the end of its tasks' ids: how often it was started. */
  readonly incarnation: number;
  readonly condition: Condition;
  readonly goal: Goal;
  /** Milliseconds of the wall clock, as all moments here: since when it is in this condition. */
  readonly since: number;
  /** RELAUNCH_AFTER_TIMEOUT replaced it. Its volumes are retained, but it is not started again. */
  readonly isReplaced?: true;
  /** Absent until it has a place. */
  readonly place?: Place;
  /** By container: `_app` is the only one of an app. Empty until it has a place. */
  readonly tasks: Readonly<Record<string, InstanceTask>>;
}

export interface Place {
  readonly agentId: string;
  /** The agent's hostname, for constraints and display. */
  readonly host: string;
  /** The agent's IP address, for connections. Older releases did not store it. */
  readonly address?: string;
  readonly attributes: readonly AgentAttribute[];
  readonly region?: string;
  readonly zone?: string;
  readonly volumes: readonly LocalVolume[];
  /** Its agent is being drained: it ends when another does its work. */
  readonly isDraining?: true;
}

/** As constraints compare it: a range or a set in Mesos' text form. */
export interface AgentAttribute {
  readonly name: string;
  readonly text: string;
}

export interface LocalVolume {
  /** The name at Mesos: `path#container#uuid`. */
  readonly persistenceId: string;
  readonly containerPath: string;
}

export interface InstanceTask {
  /** `web_front.instance-` UUID `._app.` incarnation */
  readonly id: string;
  /** The newest state that its agent or a master told: TASK_RUNNING, … Absent until there is one. */
  readonly state?: string;
  readonly message?: string;
  readonly stagedAt?: number;
  readonly startedAt?: number;
  /** Ports on the host, in the order of the definition's ports; 0 where one has none. */
  readonly hostPorts: readonly number[];
  readonly ipAddresses: readonly IpOf[];
  /** By its health checks; absent without any, and before the first result. */
  readonly health?: Health;
  /** By each of them, in their order, where an app has several; null before its first result. */
  readonly checks?: readonly (Health | null)[];
  /** False from its launch until its readiness checks pass; absent without such checks. */
  readonly isReady?: boolean;
}

export interface IpOf {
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

export interface Deployment {
  readonly id: string;
  /** The version that it leads to. */
  readonly version: string;
  readonly steps: readonly (readonly DeploymentAction[])[];
  /** Index of the step that is under way. */
  readonly step: number;
  readonly startedAt: number;
  /** What shall run before and after it: of the specs and groups that it touches only. Absent: there is none. */
  readonly before: ReadonlyMap<PathId, RunSpec | undefined>;
  readonly after: ReadonlyMap<PathId, RunSpec | undefined>;
}

/** Why an offer was not used, in the order in which Marathon asks. */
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

/** An app that fails is started again more and more slowly. */
export interface Delay {
  readonly specVersion: string;
  readonly ms: number;
  readonly until: number;
}

export interface TaskFailure {
  readonly taskId: string;
  readonly agentId: string;
  readonly host: string;
  readonly state: string;
  readonly message: string;
  readonly specVersion: string;
  readonly at: number;
}

export interface OfferStatistics {
  readonly processed: number;
  readonly unused: number;
  readonly lastUsedAt?: number;
  readonly lastUnusedAt?: number;
  /** Of the newest offers, and of those since the newest launch. */
  readonly lastOffers: ReadonlyMap<RejectReason, Rejections>;
  readonly sinceLaunch: ReadonlyMap<RejectReason, Rejections>;
  /** The newest ones since the newest launch, one of each agent. */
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
  readonly wanted: Wanted;
  /** The older ones too, the oldest first; those of what was deleted stay for a while. */
  readonly versions: ReadonlyMap<PathId, ReadonlyMap<string, RunSpec>>;
  readonly instances: ReadonlyMap<string, Instance>;
  readonly instancesOf: ReadonlyMap<PathId, ReadonlySet<string>>;
  readonly deployments: ReadonlyMap<string, Deployment>;
  readonly delays: ReadonlyMap<PathId, Delay>;
  readonly lastFailures: ReadonlyMap<PathId, TaskFailure>;
  /** Not kept: a new leader begins anew. */
  readonly offers: ReadonlyMap<PathId, OfferStatistics>;
}
