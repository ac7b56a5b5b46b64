// What masters and agents tell each other about the move of named volumes.

/**
 * `copying`: tasks run on the source. `stopping`: the source stops them, and the target copies the difference.
 * `switched`: the volume is on the target, and the source keeps its copy until the target has confirmed that.
 */
export type MovePhase = "copying" | "stopping" | "switched";

/** Marks both copies of a moving volume in their agents' lists of volumes. */
export interface MoveLabel {
  /** Volumes that move together share it. Never reused. */
  readonly id: string;
  readonly owner: string;
  readonly name: string;
  readonly side: "source" | "target";
  readonly phase: MovePhase;
  /** The persistence id of the target's copy. */
  readonly copyId: string;
  readonly limitMb?: number;
}

/** Lets the target read the volumes of one move from the source. Never logged. */
export interface MoveTicket {
  readonly ticket: string;
  /** No container can write to the volumes any more. */
  readonly isFinal: boolean;
}

export interface MoveProgress {
  /** Counts from 1. */
  readonly pass: number;
  /** Of the files that this pass has compared or copied. */
  readonly bytes: number;
}

/** Both agents repeat their latest report, so that a new leader and a restarted agent need no other recovery. */
export type MoveReport =
  /** From the source. `frozenMs` is the time in the phase `stopping` since the agent last registered. */
  | ({ readonly step: "offered"; readonly frozenMs: number } & MoveTicket)
  | { readonly step: "working"; readonly progress?: MoveProgress }
  /** From the target, at the end of each phase. */
  | { readonly step: "copied" | "verified" | "confirmed" }
  | { readonly step: "failed"; readonly reason: string };

export interface MoveReportFrame {
  readonly kind: "move-report";
  readonly moveId: string;
  readonly report: MoveReport;
}

/** The leader passes the source's ticket on to the target. */
export interface CopyVolumesFrame extends MoveTicket {
  readonly kind: "copy-volumes";
  readonly moveId: string;
  /** `host:port` of the source. */
  readonly source: string;
}

export const MOVE_FAILURE_CHARACTERS_MAX = 1_000;
