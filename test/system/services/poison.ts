// Loaded into a services process with `--import`: makes a core throw in the middle of a step that involves the word "poison".
import { StepDriver } from "../../../src/frameworks/runtime/driver.ts";

const { handle, run } = StepDriver.prototype;

function explode(): never {
  throw new Error("injected bug");
}

function isPoisoned(value: unknown): boolean {
  return JSON.stringify(value ?? null, (_, each) => (typeof each === "bigint" ? 0 : each)).includes("poison");
}

/** A status update or a Kubernetes cluster's definition throws when the core reads it. */
StepDriver.prototype.handle = function (input) {
  const [field, property] = input.kind === "spec" ? ["spec", "role"] : ["status", "state"];
  if (!isPoisoned(input[field])) return handle.call(this, input);
  const poisoned = Object.defineProperty({ ...input[field] }, property, { get: explode });
  return handle.call(this, { ...input, [field]: poisoned });
};

/** A request of jobs or Docker throws after it has changed the core's memory. */
StepDriver.prototype.run = function <Value>(
  this: InstanceType<typeof StepDriver>,
  apply: (step: unknown) => Value,
  options = {},
) {
  const applyAndThrow = (step: unknown): Value => {
    const value = apply(step);
    return isPoisoned((step as { writes?: unknown }).writes) ? explode() : value;
  };
  return run.call(this, applyAndThrow, options) as Promise<Value>;
};
