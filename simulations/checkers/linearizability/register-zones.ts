// A fast linearizability check for a register whose writes have unique values (Gibbons and Korach 1997, "Testing shared
// memories"). A write and its reads are adjacent in any linearization, so it suffices to compare the time intervals
// (zones) of these groups. The general search is in linearizability.ts.
import type { Operation } from "./linearizability.ts";
import type { RegisterInput } from "./models.ts";

type RegisterOperation = Operation<RegisterInput<number>, number | null>;

/** A write and the reads of its value. */
interface Group {
  readonly key: string;
  /** Null for the initial value. */
  readonly value: number | null;
  /** Call time of the write. */
  readonly callAt: number;
  firstReturn: number;
  lastCall: number;
  isRead: boolean;
}

export interface Violation {
  readonly why: string;
  readonly operations: readonly RegisterOperation[];
}

/** Returns null if every key's history is linearizable. The writes to one key must have unique values. */
export function findViolation(history: readonly RegisterOperation[]): Violation | null {
  const byKey = new Map<string, Map<number | null, Group>>();
  for (const operation of history)
    if (operation.input.kind === "write") addWrite(groupsOf(byKey, operation), operation);
  for (const operation of history) {
    if (operation.input.kind !== "read" || operation.response === null) continue;
    const why = addRead(groupsOf(byKey, operation), operation);
    if (why !== null) return { why, operations: [operation] };
  }
  for (const groups of byKey.values()) {
    const pair = conflict(
      [...groups.values()].filter(({ firstReturn, isRead }) => isRead || firstReturn < Infinity),
    );
    if (pair !== null) return toViolation(history, pair);
  }
  return null;
}

function groupsOf(
  byKey: Map<string, Map<number | null, Group>>,
  { key }: RegisterOperation,
): Map<number | null, Group> {
  const known = byKey.get(key);
  if (known !== undefined) return known;
  const first: Group = { key, value: null, callAt: -1, firstReturn: -1, lastCall: -1, isRead: false };
  const fresh = new Map([[null as number | null, first]]);
  byKey.set(key, fresh);
  return fresh;
}

function addWrite(
  groups: Map<number | null, Group>,
  { key, input, callAt, response }: RegisterOperation,
): void {
  if (input.kind !== "write") return;
  const { value } = input;
  const firstReturn = response?.returnAt ?? Number.POSITIVE_INFINITY;
  groups.set(value, { key, value, callAt, firstReturn, lastCall: callAt, isRead: false });
}

/** @returns the reason if the read is invalid by itself */
function addRead(groups: Map<number | null, Group>, { callAt, response }: RegisterOperation): string | null {
  if (response === null) return null;
  const group = groups.get(response.output);
  if (group === undefined)
    return "a read returned a value that was never written or whose write was rejected";
  if (response.returnAt < group.callAt) return "a value is read before it is written";
  group.isRead = true;
  group.firstReturn = Math.min(group.firstReturn, response.returnAt);
  group.lastCall = Math.max(group.lastCall, callAt);
  return null;
}

/**
 * Finds two groups whose zones conflict. A group whose first response precedes its last call occupies the whole
 * interval between them.
 */
function conflict(groups: readonly Group[]): readonly [Group, Group] | null {
  const full = groups.filter(({ firstReturn, lastCall }) => firstReturn < lastCall);
  full.sort((a, b) => a.firstReturn - b.firstReturn);
  for (const [i, group] of full.entries()) {
    const next = full[i + 1];
    if (next !== undefined && next.firstReturn < group.lastCall) return [group, next];
  }
  for (const group of groups) {
    if (group.firstReturn < group.lastCall) continue;
    const around = full.find(
      (other) => other.firstReturn < group.lastCall && group.firstReturn < other.lastCall,
    );
    if (around !== undefined) return [around, group];
  }
  return null;
}

function toViolation(history: readonly RegisterOperation[], pair: readonly [Group, Group]): Violation {
  const values = pair.map(({ value }) => value);
  const operations = history.filter(({ key, input, response }) => {
    if (key !== pair[0].key) return false;
    return values.includes(input.kind === "write" ? input.value : (response?.output ?? null));
  });
  return { why: "the operations on two values cannot be linearized", operations };
}
