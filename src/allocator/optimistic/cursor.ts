// The cursor that lets a sliced cycle resume its optimistic offers in the next slice.
import { type AgentId, compareText, type FrameworkId, type Millis, type RoleName } from "../../kernel/ids.ts";
import { ringIndexAfter } from "../cycle/agent-ring.ts";
import { compareIds } from "../id-order.ts";
import type { Allocation, ClientNumber } from "../model.ts";

/** The progress of a cycle's optimistic offers. Each slice modifies a copy. */
export interface OptimisticCursor {
  /** When the cycle started making optimistic offers. Clients that had not waited long enough by then are skipped. */
  readonly startedAt: Millis;
  /** The offer limit per waiting client. `offersMax` is the limit for both stages together. */
  readonly offersPerClient: number;
  readonly offersMax: number;
  stage: "waiting" | "stale";
  made: number;
  /** The waiting client that was considered last, and how many more offers it can get. */
  client: (WaitingClient & { remaining: number }) | null;
  /** The agent that was considered last; null to start at the first agent. */
  agentId: AgentId | null;
  /** The offers made in the "stale" stage. Later slices charge them again to restore the sort order. */
  staleStageOffers: readonly Allocation[];
}

/** A slice's allocations, and the cursor for the next slice (null when the cycle is complete). */
export interface SliceResult {
  readonly made: readonly Allocation[];
  readonly next: OptimisticCursor | null;
}

/** A client that is waiting for an offer. */
export interface WaitingClient {
  readonly number: ClientNumber;
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly since: Millis;
}

/** Sorts the longest-waiting client first. */
export function compareByWaitTime(a: WaitingClient, b: WaitingClient): number {
  return a.since - b.since || compareIds(a.frameworkId, b.frameworkId) || compareText(a.role, b.role);
}

export function copyCursor(cursor: OptimisticCursor): OptimisticCursor {
  return { ...cursor, client: cursor.client === null ? null : { ...cursor.client } };
}

/** Returns the index of the first id after `last`, without wrapping around. `last` need not be in the list. */
export function indexAfter(ordered: readonly AgentId[], last: AgentId | null): number {
  if (last === null) return 0;
  const index = ringIndexAfter(ordered, last);
  return index === 0 && ordered[0] !== undefined && compareIds(ordered[0], last) <= 0
    ? ordered.length
    : index;
}
