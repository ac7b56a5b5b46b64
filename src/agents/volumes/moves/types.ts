// A move as one of its agents sees it, and the port that copies the data.
import type { CopyVolumesFrame, MoveLabel } from "../../../kernel/volumes/moves.ts";

export interface MovedVolume {
  /** Names the volume on both agents. */
  readonly copyId: string;
  /** The volume's directory on this agent, relative to the work directory. */
  readonly path: string;
  /** A task has run with the volume, so its data must exist. */
  readonly hasData: boolean;
  /** Set if the volume has no size, and so counts toward this namespace's limit `disk`. */
  readonly namespace?: string | undefined;
}

export interface LocalMove extends Pick<MoveLabel, "id" | "side" | "phase"> {
  readonly volumes: readonly MovedVolume[];
  /** The directories exist, and no container uses one that is frozen. */
  readonly isReady: boolean;
}

export interface Share {
  readonly ticket: string;
  /** Also ends the reads in progress. */
  revoke(): void;
}

export interface CopyRequest extends Pick<CopyVolumesFrame, "source" | "ticket" | "isFinal"> {
  /** What the limit `disk` of the volume's namespace leaves on this agent. */
  readonly roomMb?: number | undefined;
  readonly signal: AbortSignal;
  readonly onProgress: (bytes: number) => void;
}

/** Copies one volume, in several passes. Each may use what the earlier ones have learned. */
export type CopyPass = (request: CopyRequest) => Promise<void>;

export interface VolumeTransfers {
  /** Lets the holder of a new ticket read the volumes. */
  share(volumes: readonly MovedVolume[], isFinal: boolean): Share;
  /** When a final pass resolves, the copy equals the source and is durable. No pass writes after it has settled. */
  receive(volume: MovedVolume): CopyPass;
}
