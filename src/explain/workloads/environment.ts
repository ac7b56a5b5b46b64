// What a diagnosis needs to know about the cluster.

import type { Demand } from "../../frameworks/sdk/pure.ts";
import type { Deployment } from "../../frameworks/services/model.ts";
import type { HostRef } from "../../kernel/agents/name.ts";
import type { Site } from "../../placement/feasible.ts";
import type { AbsentAgent } from "../../placement/reason.ts";
import type { Refusal } from "../../placement/refusal.ts";
import type { Resources } from "../../placement/resources/resources.ts";
import type { Cause } from "../causes/model.ts";

export interface Environment {
  /** Null if the agent is connected. */
  readonly absence: (agent: HostRef) => AbsentAgent | null;
  /** Whether the agent's maintenance window is near or has begun, if the caller knows that. */
  readonly hasMaintenance?: (agentId: string) => boolean;
  /** What may delay a task that the agent has not started yet, if the caller knows that. */
  readonly launchDelays?: (agentId: string | undefined) => readonly Cause[];
  /** Returns why the task waits, with the deciding cause first. */
  readonly placement: (task: WaitingTask) => readonly Cause[];
  /** The services that the current step of the deployment waits for, if the caller knows them. */
  readonly awaited?: (deployment: Pick<Deployment, "steps" | "step">) => readonly string[];
}

export interface WaitingTask {
  /** As its framework describes it. Its `name` and `id` select the stated demand. */
  readonly demand: Demand;
  /** Checks the rules about the workload's other tasks, and the disks for its volumes. */
  readonly check?: (site: Site, total: Resources) => Refusal | null;
  /** It would replace a running task only to spread the workload, so it takes no agent with GPUs that it does not need. */
  readonly isOptional?: boolean;
}
