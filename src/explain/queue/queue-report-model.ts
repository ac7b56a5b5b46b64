// Why a demand waits in the queue, as `tepui why` and the listing of the queue report it.
import type { FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";

export interface WaitReport {
  /** See `QueueStatus`. `at-limit`, `over-limit`: of its role or namespace. `queued`: the listing has not looked further. */
  readonly kind:
    | "starting"
    | "backs-off"
    | "holding"
    | "held"
    | "behind"
    | "lasting-tasks"
    | "too-large"
    | "over-limit"
    | "full"
    | "at-limit"
    | "queued";
  /** For `holding` and `held`: when the time limits in the holder's way end, in wall-clock time. Null if that is unknown. */
  readonly startAt?: Millis | null;
  /** For `held` and `behind`: the work that goes first. Null if the user may not view it. */
  readonly ahead?: {
    readonly frameworkId: FrameworkId;
    readonly role: RoleName;
    readonly name: string;
  } | null;
  /** For a gang that waits: its size, and how many of its tasks have room. */
  readonly gang?: { readonly size: number; readonly fitting: number };
  readonly text: string;
}
