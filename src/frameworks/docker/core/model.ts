// The state of the Docker framework's core, and the effects of its steps.

import type { VolumeInfo, VolumeListing, VolumeRequest } from "../../../contract/named-volumes.ts";
import type { Offer, TaskInfo } from "../../../contract/types.ts";
import type { AgentRef } from "../../../kernel/agents/name.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import type { Skip } from "../../../kernel/declarations/skips.ts";
import type { Location } from "../../../placement/rank.ts";
import type { SchedulerAction } from "../../runtime/core.ts";
import type { OfferControl } from "../../runtime/offer-control.ts";
import type { Reconciler } from "../../runtime/reconciler.ts";
import type { Demand } from "../../sdk/pure.ts";
import type { Container, EngineEvent } from "../model.ts";
import type { ContainerIndex } from "./container-index.ts";

/** A container with the persistent state of its lifecycle. */
export interface Tracked extends Container {
  /** Numbers the tasks. */
  readonly launches: number;
  /** The agent that has the layer, or may have it since a launch was sent there. */
  readonly home?: Home;
  /** The agent that still has the container's files, after its volumes have moved away. */
  readonly formerHome?: Home;
  readonly task?: Task;
  readonly restartDelayMs?: number;
  /** In steady time, like all deadlines of the core. */
  readonly restartAt?: number;
  readonly skips?: readonly Skip[];
}

export interface Home extends AgentRef {
  readonly address: string;
}

export interface Task {
  readonly id: string;
  readonly phase: "layer-only" | "launching" | "running";
  /** The agent had no layer of the container before this launch. */
  readonly isFirst?: true;
  readonly isUnreachable?: true;
  /** The restart policy does not apply to this run's exit. */
  readonly isStoppedByUser?: true;
  readonly stop?: Stop;
}

export interface Stop {
  readonly cause: "stop" | "kill" | "restart";
  /** The first signal that the container gets. */
  readonly signal: number;
  /** When to send KILL to the master. Later than the request if the signal goes directly to the agent. */
  readonly killAt: number;
  readonly graceSeconds: number;
}

/** What a removed or moved container has left on an agent. */
export interface Leftover {
  readonly id: string;
  readonly agentId: string;
  /** The container, if it is not `id`. */
  readonly layer?: string;
  /** The task has to end before the layer can be removed. */
  readonly taskId?: string;
}

/** A container that waits for an offer. Not persisted. */
export interface Wait {
  since: number;
  readonly role: string;
  /** Whether it has fitted none of a batch of offers. */
  wasRejected: boolean;
  /** Set once the master has reported that the container waits for resources. The wait then has no timeout. */
  isQueued?: true;
  /** What stands in its way that the demand does not tell the master. */
  reason?: string | undefined;
  /** Why an offered agent was ruled out, whatever is free there. A full agent may still suit the container. */
  refusal?: string | undefined;
}

export interface CoreState {
  frameworkId: string | undefined;
  isSubscribed: boolean;
  readonly containers: ContainerIndex<Tracked>;
  readonly leftovers: Map<string, Leftover>;
  /** These maps are keyed by container id. */
  readonly waiting: Map<string, Wait>;
  readonly lostLaunches: Map<string, number>;
  /** When to check each container or leftover that is in transition. */
  readonly checks: Map<string, number>;
  /** The ids of the containers that mount each volume. */
  readonly volumeUsers: Map<string, Set<string>>;
  /** By container id, the ids of the containers that share its network. */
  readonly networkSharers: Map<string, Set<string>>;
  /** The ids of the containers of each Compose service. */
  readonly replicaSets: Map<string, Set<string>>;
  readonly tasksPerAgent: Map<string, number>;
  /** The zones of the agents on which this term has launched a task. Only offers carry a zone. */
  readonly zones: Map<string, Location>;
  readonly offerControl: OfferControl;
  readonly reconciler: Reconciler;
  /** When a container that had to wait for resources last got them. */
  progressAt: number;
  /** By name, as they were listed with the latest offers. */
  volumes: ReadonlyMap<string, VolumeInfo>;
}

/** An error with the status that the Engine API responds with. */
export interface Refusal {
  readonly status: number;
  readonly message: string;
}

/** What a request can wait for. */
export type Outcome =
  | { readonly kind: "layer-created" | "started" | "exited" | "removed" }
  | ({ readonly kind: "failed" | "unreachable" } & Refusal);

/** Takes effect after the step's writes are persisted. */
export type Effect = { readonly kind: "call"; readonly action: SchedulerAction } | Notification;

export type Notification =
  | { readonly kind: "changed"; readonly before: Tracked | undefined; readonly after: Tracked | undefined }
  | { readonly kind: "event"; readonly event: EngineEvent }
  /** The container has waited too long. The receiver finds the reason and calls `explainWait`. */
  | ({ readonly kind: "overdue"; readonly id: string; readonly waitedMs: number } & Omit<Wait, "since">)
  /** The receiver copies the container's files and calls `leaveFormerHome`. */
  | { readonly kind: "moved-layer"; readonly id: string }
  /** The receiver removes the layer from its agent and calls `forgetLeftover`. */
  | { readonly kind: "orphaned-layer"; readonly leftover: Leftover };

/** What the core needs to know about containers' definitions. */
export interface TaskBuilder {
  volumesOf(container: Container): readonly VolumeRequest[];
  describe(container: Container): Demand;
  taskOf(container: Container, options: LaunchOptions): Omit<TaskInfo, "agent_id" | "resources">;
}

interface LaunchOptions {
  readonly taskId: string;
  readonly isLayerOnly: boolean;
  /** The task whose network the container shares. */
  readonly networkTaskId?: string | undefined;
}

export interface OfferBatch {
  readonly offers: readonly Offer[];
  readonly volumes?: VolumeListing;
}

/** The name of a container's agent, for a sentence. */
export function homeName(home: Home | undefined): string | undefined {
  return home && shownName(home);
}
