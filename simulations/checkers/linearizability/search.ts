// Searches for a linearization of one key's operations: depth first (Wing and Gong 1993), with memoization of the
// operation sets and states already visited (Lowe 2017).
import type { Model, Operation } from "./types.ts";

export type SearchResult =
  /** Indexes in linearization order. Operations without a response may be missing. */
  | { readonly kind: "order"; readonly order: readonly number[] }
  | { readonly kind: "none"; readonly longestOrder: readonly number[] }
  | { readonly kind: "step-limit"; readonly steps: number };

interface Frame<State> {
  readonly state: State;
  readonly candidates: readonly number[];
  next: number;
}

/** @param operations sorted by call time */
export function findLinearization<State, In, Out>(
  model: Model<State, In, Out>,
  operations: readonly Operation<In, Out>[],
  stepsMax: number,
): SearchResult {
  const unplaced = unplacedOf(operations, model.isRead);
  const tried = triedStates(operations.length);
  const frames: Frame<State>[] = [{ state: model.initial, candidates: unplaced.candidates(), next: 0 }];
  const order: number[] = [];
  let longestOrder: readonly number[] = [];
  let steps = 0;
  while (unplaced.remainingCompleted() > 0) {
    const frame = frames.at(-1);
    if (frame === undefined) return { kind: "none", longestOrder };
    const index = frame.candidates[frame.next++];
    if (index === undefined) {
      frames.pop();
      const last = order.pop();
      if (last !== undefined) unplaced.putBack(last);
      if (last !== undefined) tried.flip(last);
      continue;
    }
    if (steps++ >= stepsMax) return { kind: "step-limit", steps: stepsMax };
    const { input, response } = operations[index] as Operation<In, Out>;
    const after = model.step(frame.state, input, response);
    if (after === null) continue;
    // A read that is valid now can be linearized now, since nothing depends on its position.
    if (model.isRead(input)) frame.next = frame.candidates.length;
    tried.flip(index);
    if (!tried.isNew(model.stateKey(after.state))) {
      tried.flip(index);
      continue;
    }
    unplaced.take(index);
    order.push(index);
    if (order.length > longestOrder.length) longestOrder = [...order];
    frames.push({ state: after.state, candidates: unplaced.candidates(), next: 0 });
  }
  return { kind: "order", order };
}

interface Unplaced {
  /** The operations that can come next. Completed ones are listed first, since the others need not happen at all. */
  candidates(): readonly number[];
  take(index: number): void;
  /** Must be called in the reverse order of `take`. */
  putBack(index: number): void;
  /** Number of remaining operations that have a response. */
  remainingCompleted(): number;
}

/** The operations not yet linearized, as a linked list in call order with undo (Knuth's dancing links). */
function unplacedOf<In, Out>(
  operations: readonly Operation<In, Out>[],
  isRead: (input: In) => boolean,
): Unplaced {
  const end = operations.length;
  const next = Int32Array.from({ length: end + 1 }, (_, i) => (i === end ? 0 : i + 1));
  const before = Int32Array.from({ length: end + 1 }, (_, i) => (i === 0 ? end : i - 1));
  let remainingCompleted = operations.filter(({ response }) => response !== null).length;
  const first = () => next[end] as number;

  function unlink(index: number): void {
    next[before[index] as number] = next[index] as number;
    before[next[index] as number] = before[index] as number;
  }

  next[end] = 0;
  for (const [i, { input, response }] of operations.entries())
    if (response === null && isRead(input)) unlink(i);

  return {
    candidates() {
      const certain: number[] = [];
      const possible: number[] = [];
      let firstReturn = Number.POSITIVE_INFINITY;
      for (let i = first(); i !== end; i = next[i] as number) {
        const { callAt, response } = operations[i] as Operation<In, Out>;
        if (callAt > firstReturn) break;
        if (response === null) possible.push(i);
        else {
          certain.push(i);
          firstReturn = Math.min(firstReturn, response.returnAt);
        }
      }
      return [...certain, ...possible];
    },
    take(index) {
      unlink(index);
      if (operations[index]?.response !== null) remainingCompleted--;
    },
    putBack(index) {
      next[before[index] as number] = index;
      before[next[index] as number] = index;
      if (operations[index]?.response !== null) remainingCompleted++;
    },
    remainingCompleted: () => remainingCompleted,
  };
}

interface TriedStates {
  /** Toggles an operation's membership in the set of linearized operations. */
  flip(index: number): void;
  /** Records the pair of the current set and this state. Returns false if it was already visited. */
  isNew(stateKey: string): boolean;
}

/** Lowe's memoization. The hash only locates candidates; sets are compared in full. */
function triedStates(operations: number): TriedStates {
  const placed = new Uint32Array(Math.ceil(operations / 32));
  const tried = new Map<string, Uint32Array[]>();
  let hash = 0;
  return {
    flip(index) {
      placed[index >>> 5] = ((placed[index >>> 5] as number) ^ (1 << (index & 31))) >>> 0;
      hash ^= mixBits(index + 1);
    },
    isNew(stateKey) {
      const where = `${hash} ${stateKey}`;
      const sets = tried.get(where) ?? [];
      if (sets.some((set) => set.every((word, i) => word === placed[i]))) return false;
      tried.set(where, [...sets, placed.slice()]);
      return true;
    },
  };
}

/** Spreads small numbers over 32 bits (the finalizer of MurmurHash3). */
function mixBits(value: number): number {
  const a = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const b = Math.imul(a ^ (a >>> 13), 0xc2b2ae35);
  return b ^ (b >>> 16);
}
