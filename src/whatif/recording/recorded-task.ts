// A task that an outside framework wanted.
import type { FrameworkId, Millis, RoleName, TaskId } from "../../kernel/ids.ts";
import type { Demand } from "../../state/scheduling/model.ts";
import type { TaskTerms } from "../../state/scheduling/queue-model.ts";

export interface RecordedTask {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly role: RoleName;
  /** It includes an executor that the task started. */
  demand: Demand;
  /** What the task itself declared. An extended time limit counts from the launch. Absent if it never ran. */
  terms?: TaskTerms;
  /** Equal for the tasks of a task group, which start together on one agent. */
  readonly group?: string | undefined;
  /** A named volume that the task mounts. The task runs wherever the replay has that volume. */
  volumeId?: string;
  /** Neither stated demand nor a label says which agents can run the task. */
  readonly isPlacementAssumed?: boolean;
  requestedAt: Millis;
  /** Null if the task was still running at the end of the recording, or if its duration is unknown. */
  durationMs: number | null;
  /** When the framework gave up on a task that was waiting. The simulated task ends then at the latest. */
  withdrawnAt: Millis | null;
}
