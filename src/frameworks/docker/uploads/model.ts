// The copies of clients' paths. Each is a directory or file in a volume, and is stored in that volume's record.
import type { Reason } from "./api.ts";

/** Where a user has mounted a copy. */
export interface Origin {
  readonly user: string;
  readonly machine: string;
  /** As the request named it, and without symlinks. */
  readonly path: string;
  readonly real: string;
  readonly project?: string | undefined;
  readonly directory?: string | undefined;
  readonly slot?: string | undefined;
}

export interface Copy {
  /** A copy may lie inside another one, whose uploads then leave it out. */
  readonly subpath: string;
  readonly reason: Reason;
  /** The first one has created it. */
  readonly origins: readonly Origin[];
  /** A user has replaced it. That counts as its seed, even if it has no files. */
  readonly isReplaced?: true;
  /** A download has made what containers wrote a part of its baseline. */
  readonly isDownloaded?: true;
  /** An undecided copy of one machine, whose files differed from the shared copy before any container wrote to that. */
  readonly isPrivate?: true;
}

export interface Uploads {
  readonly namespace: string;
  readonly copies: readonly Copy[];
  /** Steady time. */
  readonly usedAtMs: number;
}

export interface PlacedCopy extends Copy {
  readonly volume: string;
}
