// Names the scheduler's events, so that one that fails repeatedly can be set aside without the others.
import type { ExecutorInput, SchedulerInput } from "./core.ts";

/** Every input of a core has a `kind`. A core's own inputs must not use the kinds of the scheduler's events. */
export interface Kinded {
  readonly kind: string;
}

/** Undefined for a core's own inputs, and for the events that no framework can work without. */
export function nameOfEvent(input: Kinded): string | undefined {
  const event = input as SchedulerInput | ExecutorInput;
  switch (event.kind) {
    case "offers":
      return event.offers.length === 1 ? `the offers of agent ${event.offers[0]?.hostname}` : undefined;
    case "status":
      return `the status updates of task ${event.status.task_id.value}`;
    case "inverse-offers":
      return "the inverse offers";
    case "preemption":
      return "the preemption notices";
    case "message":
    case "executor-terminated":
      return `the events of executor ${event.executorId}`;
    default:
      return undefined;
  }
}

/** Splits a batch of offers, so that each part has a name. */
export function partsOf<Input extends Kinded>(input: Input): readonly Input[] {
  const offers = offersOf(input);
  return offers.length <= 1 ? [input] : offers.map((offer) => ({ ...input, offers: [offer] }));
}

export function offersOf(input: Kinded) {
  const event = input as SchedulerInput;
  return event.kind === "offers" ? event.offers : [];
}
