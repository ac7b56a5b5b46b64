// The tasks and the size of an ACCEPT call.
import type { MessageInit } from "../message-init.ts";
import type { OfferOperation, TaskInfo } from "../types.ts";

/** In the units of `sizeOf`. It leaves room for the call's larger forms: a log entry of 2 MiB, and 8 MiB of JSON. */
const ACCEPT_SIZE_MAX = 768 * 1024;
/** The masters apply at most 1,000 operations on resources per call. */
const CONVERSION_SIZE_MIN = Math.ceil(ACCEPT_SIZE_MAX / 1_000);
const VALUE_SIZE = 4;

export function launchedTasks(
  operations: readonly MessageInit<OfferOperation>[] = [],
): readonly MessageInit<TaskInfo>[] {
  return operations.flatMap(
    ({ launch, launch_group }) => launch?.task_infos ?? launch_group?.task_group.tasks ?? [],
  );
}

/**
 * Keeps the ACCEPT of one offer within the masters' limits. An offer can be accepted only once, so a call cannot be split
 * after the fact: the scheduler stops adding tasks, accepts without a filter, and launches the rest on the next offer.
 */
export class AcceptBudget {
  #size = 0;
  #isFull = false;

  /** Whether something had to be left out. Accept the offer with `refuse_seconds` 0 then. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /**
   * Counts tasks or operations that must go into the same call. The first always fit, so that the masters can refuse them.
   * @returns false if they must wait for the next offer
   */
  add(parts: readonly object[]): boolean {
    let size = this.#size;
    for (const part of parts) size += Math.max(sizeOf(part), isConversion(part) ? CONVERSION_SIZE_MIN : 0);
    this.#isFull ||= this.#size > 0 && size > ACCEPT_SIZE_MAX;
    if (!this.#isFull) this.#size = size;
    return !this.#isFull;
  }
}

function isConversion(part: object): boolean {
  return "type" in part && part.type !== "LAUNCH" && part.type !== "LAUNCH_GROUP";
}

/** About the size in protobuf, in bytes, and much cheaper than encoding. */
function sizeOf(value: unknown): number {
  if (typeof value === "string") return VALUE_SIZE + sizeOfText(value);
  if (typeof value !== "object" || value === null) return VALUE_SIZE;
  if (value instanceof Uint8Array) return VALUE_SIZE + value.length;
  let size = VALUE_SIZE;
  if (Array.isArray(value)) for (const item of value) size += sizeOf(item);
  else for (const key in value) size += sizeOf((value as Readonly<Record<string, unknown>>)[key]);
  return size;
}

/** JSON escapes control characters, and UTF-8 needs up to three bytes for those beyond ASCII. */
function sizeOfText(text: string): number {
  let size = text.length;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code < 0x20 || code > 0x7e) size += 2;
  }
  return size;
}
