// The one rule by which masters, agents and frameworks remove what they keep for convenience.
//
// The caller lists only what is dispensable: never users' data, a rollback target or anything that live work uses.
// Those items go oldest first: when they are too old, when there are too many, or when live work needs their room.
// None goes before its minimum age. docs/reference/retention.md lists the rules.

/** Recorded or logged with a removal, so that a later request for the item can say what happened. */
export type RemovalCause = "age" | "count" | "room";

export interface RetentionRule {
  /** A younger item stays whatever the count or the room. */
  readonly ageMsMin?: number;
  readonly ageMsMax?: number;
  readonly countMax?: number;
  /** Called before each item, so the caller's removal of the previous item can end the shortage. */
  readonly needsRoom?: () => boolean;
}

export interface Removal<Item> {
  readonly item: Item;
  readonly cause: RemovalCause;
}

/** Why the oldest of `count` items must go, or `undefined` if it stays, and all younger ones with it. */
export function removalCause(rule: RetentionRule, ageMs: number, count: number): RemovalCause | undefined {
  if (rule.ageMsMin !== undefined && ageMs < rule.ageMsMin) return undefined;
  if (rule.ageMsMax !== undefined && ageMs >= rule.ageMsMax) return "age";
  if (rule.countMax !== undefined && count > rule.countMax) return "count";
  return rule.needsRoom?.() ? "room" : undefined;
}

/** Yields what to remove, oldest first. Items of the same age keep their order. */
export function* dueForRemoval<Item>(
  items: Iterable<Item>,
  ageMsOf: (item: Item) => number,
  rule: RetentionRule,
): Generator<Removal<Item>> {
  const oldestFirst = Array.from(items, (item) => ({ item, ageMs: ageMsOf(item) }));
  oldestFirst.sort((a, b) => b.ageMs - a.ageMs);
  for (const [removed, { item, ageMs }] of oldestFirst.entries()) {
    const cause = removalCause(rule, ageMs, oldestFirst.length - removed);
    if (cause === undefined) return;
    yield { item, cause };
  }
}
