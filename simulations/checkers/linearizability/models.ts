// Sequential models for `checkLinearizable`.
import type { Model, Operation } from "./types.ts";

export type RegisterInput<Value> =
  { readonly kind: "read" } | { readonly kind: "write"; readonly value: Value };

type RegisterValue = string | number | null;

/** A read/write register. The output of a write is null. */
export function registerModel(
  initial: RegisterValue = null,
): Model<RegisterValue, RegisterInput<RegisterValue>, RegisterValue> {
  return {
    initial,
    step: (state, input, response) => {
      if (input.kind === "write") return { state: input.value };
      return response === null || response.output === state ? { state } : null;
    },
    isRead: ({ kind }) => kind === "read",
    stateKey: (state) => JSON.stringify(state),
    format: (input, output) => {
      if (input.kind === "write") return `write ${JSON.stringify(input.value)}`;
      return `read ${JSON.stringify(output)}`;
    },
    canOmit: (write, others) => !others.some((other) => hasRead(other, write)),
  };
}

/**
 * A write that no read observed can be removed from any linearization, because no read lies between it and the next
 * write.
 */
function hasRead(
  { input, response }: Operation<RegisterInput<RegisterValue>, RegisterValue>,
  write: Operation<RegisterInput<RegisterValue>, RegisterValue>,
): boolean {
  return (
    input.kind === "read" &&
    write.input.kind === "write" &&
    response !== null &&
    response.output === write.input.value
  );
}

export type FlagsInput =
  | { readonly kind: "set" | "clear"; readonly flag: string }
  /** Returns the flag if it is set, otherwise nothing. */
  | { readonly kind: "has"; readonly flag: string }
  /** Returns the flags that are set, in any order. */
  | { readonly kind: "list" };

/** A set of names that is read atomically, such as the frameworks or a framework's tasks. */
export const flagsModel: Model<ReadonlySet<string>, FlagsInput, readonly string[] | null> = {
  initial: new Set(),
  step: (state, input, response) => {
    if (input.kind === "set")
      return { state: state.has(input.flag) ? state : new Set(state).add(input.flag) };
    if (input.kind === "clear") return { state: without(state, input.flag) };
    if (response === null) return { state };
    const listed = response.output ?? [];
    const isValid =
      input.kind === "list" ? isSame(state, listed) : listed.includes(input.flag) === state.has(input.flag);
    return isValid ? { state } : null;
  },
  isRead: ({ kind }) => kind === "list" || kind === "has",
  stateKey: (state) => JSON.stringify([...state].sort()),
  format: (input, output) => {
    if (input.kind === "list") return `list ${JSON.stringify(output === null ? null : output.toSorted())}`;
    if (input.kind === "has")
      return `has ${input.flag}: ${output === null ? "?" : output.includes(input.flag)}`;
    return `${input.kind} ${input.flag}`;
  },
  canOmit: ({ input }, others) => {
    if (input.kind !== "set" && input.kind !== "clear") return false;
    return !others.some((other) => hasSeen(other, input.flag, input.kind === "set"));
  },
};

/** Whether the operation observed the flag in the given state. */
function hasSeen(
  { input, response }: Operation<FlagsInput, readonly string[] | null>,
  flag: string,
  isSet: boolean,
): boolean {
  if (response === null || input.kind === "set" || input.kind === "clear") return false;
  if (input.kind === "has" && input.flag !== flag) return false;
  return response.output?.includes(flag) === isSet;
}

/**
 * Splits the history into one register per flag; each list becomes a read of every flag in the history. This is cheaper
 * to check but weaker: it misses inconsistencies between flags.
 */
export function splitByFlag(
  history: readonly Operation<FlagsInput, readonly string[] | null>[],
): Operation<RegisterInput<RegisterValue>, RegisterValue>[] {
  const flags = new Set(history.flatMap(({ input, response }) => namedIn(input, response?.output ?? null)));
  return history.flatMap(({ client, key, input, callAt, response }) => {
    const affected = input.kind === "list" ? [...flags] : [input.flag];
    return affected.map((flag) => {
      const output = response?.output?.includes(flag) === true ? 1 : null;
      return {
        client,
        key: `${key}/${flag}`,
        input: flagInput(input),
        callAt,
        response: response === null ? null : { returnAt: response.returnAt, output },
      };
    });
  });
}

function flagInput({ kind }: FlagsInput): RegisterInput<RegisterValue> {
  if (kind === "list" || kind === "has") return { kind: "read" };
  return { kind: "write", value: kind === "set" ? 1 : null };
}

function namedIn(input: FlagsInput, output: readonly string[] | null): readonly string[] {
  return input.kind === "list" ? (output ?? []) : [input.flag];
}

function without(state: ReadonlySet<string>, flag: string): ReadonlySet<string> {
  return state.has(flag) ? new Set([...state].filter((each) => each !== flag)) : state;
}

function isSame(state: ReadonlySet<string>, listed: readonly string[]): boolean {
  return new Set(listed).size === state.size && listed.every((flag) => state.has(flag));
}
