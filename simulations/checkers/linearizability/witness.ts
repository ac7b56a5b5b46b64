// Shrinks a non-linearizable history and draws it as a timeline. Every reduction is sound: if the smaller history is
// not linearizable, neither is the original.

import { findLinearization } from "./search.ts";
import type { Model, Operation, Witness } from "./types.ts";

/** Maximum number of reductions to try. Each costs one search. */
const ATTEMPTS_MAX = 1_000;
/** Width of the timeline, in characters. */
const BAR_COLUMNS_MAX = 60;

type Operations<In, Out> = readonly Operation<In, Out>[];

/** @param operations a non-linearizable history of one key, sorted by call time */
export function shrinkWitness<State, In, Out>(
  model: Model<State, In, Out>,
  key: string,
  operations: Operations<In, Out>,
  stepsMax: number,
): Witness<In, Out> {
  let attempts = 0;
  const fails = (part: Operations<In, Out>) =>
    attempts++ < ATTEMPTS_MAX && findLinearization(model, part, stepsMax).kind === "none";
  const shortest = shortestPrefix(operations, fails);
  const minimal = removeIrrelevant(model, removeIrrelevant(model, shortest, fails), fails);
  const found = findLinearization(model, minimal, stepsMax);
  return { key, operations: minimal, longestOrder: found.kind === "none" ? found.longestOrder : [] };
}

/** Returns the history up to the earliest response that makes it non-linearizable. */
function shortestPrefix<In, Out>(
  operations: Operations<In, Out>,
  fails: (part: Operations<In, Out>) => boolean,
): Operations<In, Out> {
  const returns = operations.flatMap(({ response }) => (response === null ? [] : [response.returnAt]));
  const times = [...new Set(returns)].sort((a, b) => a - b);
  let low = 0;
  let high = times.length - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (fails(truncateAt(operations, times[middle] as number))) high = middle;
    else low = middle + 1;
  }
  const prefix = truncateAt(operations, times[high] as number);
  return fails(prefix) ? prefix : operations;
}

/** Truncates the history at `time`. Later responses are removed. */
function truncateAt<In, Out>(operations: Operations<In, Out>, time: number): Operations<In, Out> {
  return operations
    .filter(({ callAt }) => callAt <= time)
    .map((each) =>
      each.response !== null && each.response.returnAt > time ? { ...each, response: null } : each,
    );
}

/** Removes reads, and writes that the model allows to omit, one at a time. */
function removeIrrelevant<State, In, Out>(
  model: Model<State, In, Out>,
  operations: Operations<In, Out>,
  fails: (part: Operations<In, Out>) => boolean,
): Operations<In, Out> {
  let remaining = operations;
  for (const operation of operations.toReversed()) {
    const others = remaining.filter((each) => each !== operation);
    const allowed = model.isRead(operation.input) || model.canOmit?.(operation, others) === true;
    if (allowed && fails(others)) remaining = others;
  }
  return remaining;
}

/** Draws one line per operation (client, interval, operation), followed by the longest partial linearization. */
export function formatWitness<State, In, Out>(
  model: Model<State, In, Out>,
  { key, operations, longestOrder }: Witness<In, Out>,
): string {
  const times = operations.flatMap(({ callAt, response }) =>
    response === null ? [callAt] : [callAt, response.returnAt],
  );
  const columns = new Map([...new Set(times)].sort((a, b) => a - b).map((time, i) => [time, i]));
  const scale = Math.min(3, (BAR_COLUMNS_MAX - 1) / Math.max(1, columns.size - 1));
  const column = (time: number) => Math.round((columns.get(time) ?? 0) * scale);
  const width = Math.round((columns.size - 1) * scale) + 1;
  const nameWidth = Math.max(...operations.map(({ client }) => client.length));
  const lines = operations.map((each, i) => {
    const { client, input, response, callAt } = each;
    const bar =
      response === null
        ? openBar(column(callAt), width)
        : closedBar(column(callAt), column(response.returnAt));
    const label = model.format(input, response?.output ?? null);
    return `  ${String(i + 1).padStart(3)}  ${client.padEnd(nameWidth)}  ${bar.padEnd(width)}  ${label}`;
  });
  const order = longestOrder.map((i) => i + 1).join(", ");
  return [
    `These ${operations.length} operations on "${key}" are not linearizable:`,
    ...lines,
    `  Longest partial linearization: ${order === "" ? "none" : order}`,
  ].join("\n");
}

function closedBar(from: number, to: number): string {
  return `${" ".repeat(from)}|${"-".repeat(Math.max(0, to - from - 1))}${to > from ? "|" : ""}`;
}

function openBar(from: number, width: number): string {
  return `${" ".repeat(from)}|${"-".repeat(Math.max(0, width - from - 2))}>`;
}
