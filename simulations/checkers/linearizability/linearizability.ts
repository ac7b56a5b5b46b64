// Checks that a history is linearizable: each operation appears to take effect atomically between its call and its
// response (Herlihy and Wing 1990). Linearizability is local, so each key is searched separately. Pure; the models are
// in models.ts.

import { findLinearization } from "./search.ts";
import type { Model, Operation, Witness } from "./types.ts";
import { shrinkWitness } from "./witness.ts";

export type { Model, Operation, OperationResponse, Witness } from "./types.ts";

export type Verdict<In, Out> =
  | { readonly ok: true; readonly operations: number; readonly keys: number }
  | { readonly ok: false; readonly witness: Witness<In, Out> }
  /** The search reached its step limit, so the result for this key is unknown. */
  | { readonly ok: "unknown"; readonly key: string; readonly steps: number };

/** Model steps per key before the search gives up; one or two seconds of CPU time. */
export const SEARCH_STEPS_MAX = 2_000_000;

/** A violation on any key takes precedence over an unknown result on another. */
export function checkLinearizable<State, In, Out>(
  model: Model<State, In, Out>,
  history: readonly Operation<In, Out>[],
  stepsMax: number = SEARCH_STEPS_MAX,
): Verdict<In, Out> {
  const keys = byKey(history);
  let unknown: Verdict<In, Out> | null = null;
  for (const [key, all] of keys) {
    const operations = withoutUnobservedWrites(model, all);
    const found = findLinearization(model, operations, stepsMax);
    if (found.kind === "none") return { ok: false, witness: shrinkWitness(model, key, operations, stepsMax) };
    if (found.kind === "step-limit") unknown ??= { ok: "unknown", key, steps: found.steps };
  }
  return unknown ?? { ok: true, operations: history.length, keys: keys.size };
}

/** Removes unobserved writes without a response, because each would double the search. */
function withoutUnobservedWrites<State, In, Out>(
  model: Model<State, In, Out>,
  operations: readonly Operation<In, Out>[],
): readonly Operation<In, Out>[] {
  const { canOmit } = model;
  if (canOmit === undefined) return operations;
  return operations.filter((each) => each.response !== null || !canOmit(each, operations));
}

function byKey<In, Out>(history: readonly Operation<In, Out>[]): Map<string, Operation<In, Out>[]> {
  const keys = new Map<string, Operation<In, Out>[]>();
  for (const operation of history.toSorted((a, b) => a.callAt - b.callAt)) {
    const same = keys.get(operation.key);
    if (same === undefined) keys.set(operation.key, [operation]);
    else same.push(operation);
  }
  return keys;
}
