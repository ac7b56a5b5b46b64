// The state, inputs and actions of the core. Only executors are stored. Pods come from the API server's list, and their
// tasks from reconciliation. Times are monotonic.

import type { AcceptBudget } from "../../../contract/calls/accept.ts";
import type { ExecutorInfo, Offer, TaskInfo } from "../../../contract/types.ts";
import type { KillCause } from "../../../kernel/declarations/kill-cause.ts";
import type { SkipReason } from "../../../kernel/declarations/skips.ts";
import type { MaintenanceWindow, Site } from "../../../placement/feasible.ts";
import type { Resources } from "../../../placement/resources/resources.ts";
import type {
  ExecutorInput,
  Guard,
  RuntimePorts,
  SchedulerAction,
  SchedulerInput,
} from "../../runtime/core.ts";
import type { OfferControl } from "../../runtime/offer-control.ts";
import type { Reconciler } from "../../runtime/reconciler.ts";
import type { Survivors } from "../../runtime/survivors.ts";
import type { DaemonSet, Node, Pod } from "../client/types.ts";
import type { ClusterSpec } from "../model.ts";
import type { ExecutorKind } from "../protocol.ts";
import type { PodClaims, PodVolume } from "../storage/claims.ts";
import type { PodSize, Size } from "./pod-size.ts";
import type { Labels } from "./selectors.ts";

/** A store key and its new value as JSON, or undefined to delete it. */
export type Entry = readonly [key: string, value: string | undefined];

export interface CorePorts extends RuntimePorts<Entry> {
  /** An action can fail silently. The core repeats it while it is needed. */
  act(action: KubernetesAction): void;
  /** The agents that run a node of another cluster. An agent can run only one node. */
  foreignAgents(): readonly string[];
  /** The pod's named volumes, and their agent. */
  volumesOf(pod: Pod): { readonly volumes: readonly PodVolume[]; readonly agentId: string | null };
  claimsOf(pod: Pod): PodClaims;
  /** Whether the cluster has claimed this host port in the port registry. */
  ownsPort(port: number): boolean;
}

export type KubernetesInput =
  | { readonly kind: "spec"; readonly spec: ClusterSpec }
  | { readonly kind: "pod" | "pod-deleted"; readonly pod: Pod }
  | { readonly kind: "node" | "node-deleted"; readonly node: Node }
  | { readonly kind: "daemon-set" | "daemon-set-deleted"; readonly daemonSet: DaemonSet }
  | { readonly kind: "survivors"; readonly survivors: Survivors }
  | { readonly kind: "listed"; readonly collection: "pods" | "nodes" }
  | ({ readonly kind: "filter" } & FilterRequest)
  | ({ readonly kind: "bind" } & BindRequest);

export type Input = SchedulerInput | ExecutorInput | KubernetesInput | { readonly kind: "timer" };

export type KubernetesAction =
  | { readonly kind: "filtered"; readonly requestId: number; readonly nodeNames: readonly string[] }
  /** Without an error, the pod's task is running and the pod can be bound. */
  | { readonly kind: "launched"; readonly requestId: number; readonly error?: string }
  /** Makes kube-scheduler try the pod again. */
  | { readonly kind: "retry-pod"; readonly pod: Pod }
  /** The pod's node no longer exists. */
  | { readonly kind: "remove-pod"; readonly pod: Pod }
  | { readonly kind: "remove-node"; readonly node: Node }
  | { readonly kind: "mark-node-stopped"; readonly node: Node }
  | { readonly kind: "label-node"; readonly node: Node; readonly metadata: object }
  /** A kubelet registers only once, and a restore has lost its Node. */
  | { readonly kind: "create-node"; readonly name: string; readonly labels: Labels };

export interface FilterRequest {
  readonly requestId: number;
  readonly pod: Pod;
  readonly nodeNames: readonly string[];
}

export interface BindRequest {
  readonly requestId: number;
  readonly uid: string;
  readonly nodeName: string;
}

export interface Bind extends BindRequest {
  deadline: number;
  task?: PodTask;
}

/** The stored part of a control plane replica or a node. Its executor and the executor's own task have the same id. */
export interface ExecutorRecord {
  readonly id: string;
  readonly kind: ExecutorKind;
  readonly agentId: string;
  readonly hostname: string;
  readonly generation: number;
  /** `host:port`, for a replica. */
  readonly apiServer?: string;
  readonly labels: Labels;
  /** Every pod's task must repeat it exactly, also after an upgrade of Tepui. `data` is JSON. */
  readonly info: Omit<ExecutorInfo, "data"> & { readonly data: string };
  /** `leaving`: its agent is draining. `stopping`: its task is being killed. */
  readonly goal: "running" | "leaving" | "stopping";
  /** With the goal `stopping`. */
  readonly killCause?: KillCause;
}

/** What status updates have told about a task. */
export interface Observed {
  /** When to repeat a kill. */
  repeatAt: number;
  isConfirmed: boolean;
  isRunning: boolean;
}

export interface Executor extends Observed {
  record: ExecutorRecord;
  /** The launch, or the start of this term. */
  readonly knownSince: number;
  isHealthy: boolean;
  /** Its agent has announced that it will stop the task. */
  isBeingStopped?: boolean;
  hasTerminated?: boolean;
  /** It was started after the backup from which the store was restored. */
  isAdopted?: boolean;
  /** The message of its latest status update. */
  message?: string | undefined;
  unreachableSince?: number | undefined;
  /** When its Node became ready. */
  readySince?: number | undefined;
  /** Since when the node has had only DaemonSets' pods. */
  idleSince?: number | undefined;
  /** Since when each DaemonSet has had no pod on the ready node. */
  daemonsMissingSince?: ReadonlyMap<string, number>;
}

export interface PodTask extends Observed {
  readonly id: string;
  readonly uid: string;
  readonly agentId: string;
  /** Set when the task has ended. */
  endMessage?: string;
  /** Since when the task's pod has been gone or finished. */
  orphanedSince?: number;
}

/** A pod that kube-scheduler has yet to bind. */
export interface PendingPod {
  pod: Pod;
  readonly size: PodSize;
  readonly since: number;
  /** The nodes that suit the pod but had no fitting offer. */
  refusedOn?: readonly string[];
  /** Retries since the extender last saw the pod. */
  retries: number;
  retryAt: number;
  retriedAt: number;
  /** When the extender last saw the pod. */
  filteredAt?: number;
  /** The node that had room for the pod while it was starting. */
  expectedOn?: Executor;
  claims: PodClaims;
  trial: Trial;
}

/** What kube-scheduler has made of the nodes that were tried for a pod. */
export interface Trial {
  /** By the node's name. On an accepted node, the pod lacked only resources. */
  readonly verdicts: Map<string, "accepted" | "rejected">;
  /** Whether a node that suits the pod by the core's rules may still be of no use. */
  isDoubted: boolean;
  /** The start of the round. */
  since: number;
  rounds: number;
  nextRoundAt: number;
  /** When kube-scheduler was last asked for a verdict. */
  askedAt?: number;
  /** It runs even if it is idle, so that kube-scheduler gives its reason and notices when that is gone. */
  keptNode?: Executor | undefined;
}

/** The latest offers of an agent. */
export interface AgentOffers {
  /** The last one, with the resources of all. */
  readonly offer: Offer;
  readonly place: Site;
  /** Empty once the offers are accepted or declined. */
  heldIds: string[];
  /** If there are any, only the demands with these names may use the offers, which the master has held for their restart. */
  readonly heldFor: readonly string[];
  heldSince: number;
  offeredAt: number;
  /** What launches have left of them. */
  free: Resources;
  launches: TaskInfo[];
  readonly budget: AcceptBudget;
  /** Whether a DECLINE's filter keeps the master from offering `free` again. */
  isFiltered: boolean;
}

export interface Failure {
  readonly kind: ExecutorKind;
  readonly agentId: string;
  readonly hostname: string;
  readonly message: string;
  readonly count: number;
  readonly retryAt: number;
  /** Whether an executor of that kind has become ready on another agent since. */
  isSuperseded?: boolean;
}

export interface State {
  /** What the core has decided not to do since the start of the last tick, and on which host. */
  readonly skipped: Map<SkipReason, string>;
  spec: ClusterSpec;
  frameworkId: string | undefined;
  isSubscribed: boolean;
  readonly offerControl: OfferControl;
  readonly reconciler: Reconciler;
  acceptedAt: number;
  tickAt: number;
  /** Until then, Nodes and pods without a known executor stay. */
  readonly keepsOrphansUntil: number;
  /** Since when a replica has been waiting for an offer. */
  replicaWantedSince: number | undefined;
  /** When a replica last ended, or the start of this term. */
  replicaEndedAt: number;
  /** The same for a node. */
  nodeEndedAt: number;
  readonly executors: Map<string, Executor>;
  /** By `failureKey`. An entry is removed when an executor of that kind works on that agent. */
  readonly failures: Map<string, Failure>;
  /** By agent id: node executors whose task has ended, but which may still be cleaning up. */
  readonly terminating: Map<string, { readonly executorId: string; readonly until: number }>;
  /** By agent id. */
  readonly maintenance: Map<
    string,
    { readonly window: MaintenanceWindow; readonly inverseOfferIds: string[] }
  >;
  readonly offers: Map<string, AgentOffers>;
  readonly listed: Set<"pods" | "nodes">;
  /** By name. */
  readonly nodeObjects: Map<string, Node>;
  /** The pod templates, by `NAMESPACE/NAME`. */
  readonly daemonSets: Map<string, Pod>;
  /** By agent id: what other pods must leave for the DaemonSets. */
  readonly daemonRoom: Map<string, Size>;
  /** By UID, as are the next three. */
  readonly pods: Map<string, Pod>;
  /** Those with claims whose successor may yet be created, by uid. */
  readonly deletedPods: Map<string, { readonly pod: Pod; readonly until: number }>;
  readonly pending: Map<string, PendingPod>;
  readonly latestTasks: Map<string, PodTask>;
  /** When the deletion of a pod, or a change of a Node, was last requested. */
  readonly requestedAt: Map<string, number>;
  /** By task id. */
  readonly podTasks: Map<string, PodTask>;
  filters: (FilterRequest & { readonly size: PodSize; readonly since: number })[];
  /** When kube-scheduler last sent a filter request. */
  filteredAt: number;
  binds: Bind[];
}

/** The handling of one input. */
export interface Step {
  readonly state: State;
  readonly ports: Pick<CorePorts, "random" | "volumesOf" | "claimsOf" | "foreignAgents" | "ownsPort">;
  readonly now: number;
  readonly wallMs: number;
  readonly guard: Guard;
  readonly entries: Entry[];
  readonly calls: SchedulerAction[];
  readonly actions: KubernetesAction[];
}
