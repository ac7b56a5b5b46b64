// The tasks and agents as view.ts shows them, and the part of that view from which it derives the state of rollouts.
import type { AgentId } from "../../../src/kernel/ids.ts";
import type { Task } from "../../../src/state/model.ts";
import type { UserObject, Work } from "../../actors/users/objects.ts";
import type { Host } from "../../worlds/workloads/agents.ts";
import type { Changes } from "./changes.ts";
import type { Situation } from "./situations.ts";

export interface Launch {
  /** Undefined for the tasks of Kubernetes. */
  readonly work: Work | undefined;
  readonly launchedMs: number;
}

export type SeenTask = Task & Launch;

export interface SeenAgent extends Host {
  readonly id: AgentId;
  readonly hostname: string;
  readonly isConnected: boolean;
  readonly isDeactivated: boolean;
  readonly isDraining: boolean;
  /** Any other drain is forced: it ends its instances, whether or not they have a replacement. */
  readonly hasWaitingDrain: boolean;
  /** A window is in the schedule, now or at another time. */
  readonly hasMaintenance: boolean;
  readonly isInMaintenance: boolean;
}

export interface Seen {
  readonly nowMs: number;
  readonly changes: Changes;
  note(situation: Situation): void;
  workOf(taskId: string): Work | undefined;
  drainOf(taskId: string): "waiting" | "forced" | undefined;
  tasksOf(object: UserObject): readonly SeenTask[];
  servingOf(object: UserObject): readonly SeenTask[];
  agent(id: AgentId): SeenAgent | undefined;
}
