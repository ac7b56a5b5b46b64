// A move as one of its agents sees it, and the port that copies the data.
import type { CopyVolumesFrame, MoveLabel } from "../../../kernel/volumes/moves.ts";

export interface MovedVolume {
  /** Names the volume on both agents. */
  readonly copyId: string;
  /** The volume's directory on this agent, relative to the work directory. */
  readonly path: string;
  /** A task has run with the volume, so its data must exist. */
  readonly hasData: boolean;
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
  /** Takes the size of the whole volume. Rejects if its namespace has no room for it on this agent. */
  readonly reserve?: (bytes: number) => Promise<void>;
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
