// The preemption parts of the report of `tepui why`.

import type { Resources } from "../../allocator/index.ts";
import type { AgentNames } from "../../kernel/agents/name.ts";
import type { AgentId, FrameworkId, Millis, RoleName, TaskId } from "../../kernel/ids.ts";
import type { WaitReason } from "../../placement/reason.ts";
import type { ReachedLimit } from "../../state/namespaces/share.ts";
import type { Demand, DemandVerdict, Preemption, Reason } from "../../state/scheduling/model.ts";
import type { WaitReport } from "./queue-report-model.ts";

export interface DemandReport extends Pick<Demand, "name" | "role" | "resources" | "count" | "priority"> {
  /** The agents on which the framework does not place the task. Absent if there are none. */
  readonly agentId?: AgentId;
  readonly excludedAgentIds?: readonly AgentId[];
  /** The first of the preemptions that are in progress for the demand, and their number. */
  readonly preemptions: readonly ProgressReport[];
  readonly preemptionCount: number;
  /** The quota limit that the next task would exceed. */
  readonly limit?: ReachedLimit;
  /** The hostname of an agent that would fit the next task, but keeps those resources for its free GPUs. */
  readonly keptForGpusOn?: string;
  /** Applies to the next task that has no preemption. */
  readonly verdict: VerdictReport;
  /** What preemption does for it. */
  readonly text: string;
  readonly reason: WaitReason;
  /** Its place in the queue, if that adds to the verdict. */
  readonly queue?: WaitReport;
}

/** Times are wall-clock times. */
export type VerdictReport =
  | Exclude<DemandVerdict, { readonly kind: "in-progress" | "fits" | "preempts" }>
  | { readonly kind: "in-progress" }
  | ({ readonly kind: "fits" | "preempts" } & VictimsReport);

export interface VictimsReport extends AgentNames {
  readonly agentId: AgentId;
  readonly taskIds: readonly TaskId[];
  /** The victims that are hidden from the user or not listed. */
  readonly otherTasks: number;
}

export interface ProgressReport extends VictimsReport, Pick<Preemption, "phase"> {
  /** The end of the phase. */
  readonly until: Millis;
}

export interface VictimReport {
  readonly taskId: TaskId;
  /** When the master chose the task. */
  readonly at: number;
  /** When the notice ends. Null once the task has been killed. */
  readonly killAt: Millis | null;
  readonly reason: Reason["kind"];
  /** Null if the user may not view the work. */
  readonly preemptedFor: {
    readonly frameworkId: FrameworkId;
    readonly role: RoleName;
    readonly name: string;
  } | null;
  /** For example, "preempted for /web/front, whose role was 1 CPU below its guarantee". */
  readonly text: string;
}

/** Resources of one agent that are offered only to the framework for which they were freed. */
export interface HoldReport {
  readonly role: string;
  readonly resources: Resources;
}
