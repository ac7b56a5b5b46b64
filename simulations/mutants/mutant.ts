// A mutant injects one classic bug by replacing text while the source is loaded. No file is modified, and production
// code has no hooks for it.

import type { WorldName } from "../worlds/index.ts";
import type { RaftWorldOptions } from "../worlds/raft/options.ts";
import type { Features } from "../worlds/workloads/features.ts";
import type { BugNumber } from "./bugs.ts";

export interface Edit {
  /** Relative to the repository root. */
  readonly file: string;
  /** Must occur exactly once. Keep it short, so that it survives unrelated changes. */
  readonly old: string;
  readonly new: string;
}

export interface Mutant {
  /** The number of the bug (bugs.ts) and a letter. */
  readonly id: string;
  /** A description of the injected bug. */
  readonly why: string;
  readonly edits: readonly Edit[];
  /** The simulation that detects it. */
  readonly world: WorldName;
  /** Skips seeds whose options are unlikely to expose the bug. */
  readonly likely?: (options: RaftWorldOptions) => boolean;
  /** Skips the seeds of the workloads world that have not drawn these features. */
  readonly features?: Partial<Features>;
  /** The first seed to try. It detected the mutant when last updated. */
  readonly seed: number;
  /** Ticks of faults in each run. */
  readonly ticks: number;
}

/** A variant of a bug that this design rules out, or that has no observable effect. */
export interface ImpossibleBug {
  readonly bug: BugNumber;
  readonly why: string;
}

/**
 * Returns the text with the edits applied.
 * @throws Error if an old text does not occur exactly once
 */
export function applyEdits(file: string, text: string, edits: readonly Edit[]): string {
  return edits.filter((edit) => edit.file === file).reduce(applyEdit, text);
}

function applyEdit(text: string, edit: Edit): string {
  const parts = text.split(edit.old);
  if (parts.length !== 2) {
    throw new Error(`${edit.file} contains this text ${parts.length - 1} times instead of once: ${edit.old}`);
  }
  return parts.join(edit.new);
}

export function bugOf({ id }: Mutant): number {
  return Number.parseInt(id, 10);
}

/**
 * True if any of these faults occurs every few seconds.
 * @param everyMs mean intervals; undefined means never
 */
export function often(...everyMs: readonly (number | undefined)[]): boolean {
  return everyMs.some((mean) => mean !== undefined && mean <= 2_000);
}

/**
 * True for options that can expose a stale read: leaders get partitioned, a new leader commits before the old one steps
 * down, and clients of both use the same keys.
 */
export function canExposeStaleReads(options: RaftWorldOptions): boolean {
  const { leaderBias, client, cutMs, disk, latencyUs, raft, faultEveryMs } = options;
  const isQuick = disk.syncLatencyMs.high <= 10 && latencyUs.high <= 2_000 && client.thinkMs.high <= 100;
  const isCutOff = leaderBias > 0 && cutMs.high >= 3_000 && often(faultEveryMs.isolated, faultEveryMs.split);
  return (
    isQuick && isCutOff && raft.electionMinMs === 600 && client.clients >= 4 && client.timeoutMs <= 1_000
  );
}
