// Restores the cluster state from a snapshot, yielding to the event loop regularly.

import type { Clock } from "../../kernel/ports.ts";
import { concatChunks } from "../../state/checkpoint/concat.ts";
import { createSnapshotDecoder } from "../../state/checkpoint/decoder.ts";
import type { ClusterState } from "../../state/model.ts";
import { YIELD_AFTER_MS, YIELD_AFTER_STEPS } from "../limits.ts";
import { decodeMembership, MEMBERSHIP_BYTES_MAX } from "../storage/membership-header.ts";
import { unwrapDecoded } from "../storage/unwrap-decoded.ts";

/** @throws NewerFormatError if the snapshot needs a newer version of Tepui */
export async function restoreState(chunks: AsyncIterable<Uint8Array>, clock: Clock): Promise<ClusterState> {
  const decoder = createSnapshotDecoder();
  const budget = new YieldBudget(clock);
  for await (const chunk of skipMembershipHeader(chunks)) {
    decoder.push(chunk);
    while (unwrapDecoded(decoder.step())) await budget.step();
  }
  return unwrapDecoded(decoder.end());
}

/**
 * Yields to the event loop after a time limit, or after a step limit because simulated clocks do not advance during
 * work.
 */
export class YieldBudget {
  readonly #clock: Clock;
  #startedMs: number;
  #steps = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
  }

  /** Call after each step of work. */
  async step(): Promise<void> {
    this.#steps += 1;
    if (this.#steps < YIELD_AFTER_STEPS && this.#clock.monotonicMs() - this.#startedMs < YIELD_AFTER_MS)
      return;
    await new Promise<void>((resolve) => void this.#clock.after(0, resolve));
    this.#startedMs = this.#clock.monotonicMs();
    this.#steps = 0;
  }
}

/** Yields a snapshot's content without its membership header. */
async function* skipMembershipHeader(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let head: Uint8Array | null = new Uint8Array();
  for await (const chunk of chunks) {
    if (head === null) {
      yield chunk;
      continue;
    }
    head = concatChunks([head, chunk]);
    if (head.length < MEMBERSHIP_BYTES_MAX) continue;
    yield head.subarray(decodeMembership(head).end);
    head = null;
  }
  if (head !== null) yield head.subarray(decodeMembership(head).end);
}
