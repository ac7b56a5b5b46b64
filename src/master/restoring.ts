// Restores the cluster state from a snapshot, yielding to the event loop regularly.
import { InvariantError } from "../kernel/assert.ts";
import type { Clock } from "../kernel/ports.ts";
import { createSnapshotDecoder, type SnapshotDecoder } from "../state/checkpoint/decoder.ts";
import { joined } from "../state/checkpoint/joined.ts";
import type { ClusterState } from "../state/model.ts";
import { TURN_MS, TURN_STEPS } from "./limits.ts";
import { decodeMembership, MEMBERSHIP_BYTES_MAX } from "./membership-header.ts";

/** @throws InvariantError if the snapshot needs a newer version of Tepui */
export async function stateFrom(chunks: AsyncIterable<Uint8Array>, clock: Clock): Promise<ClusterState> {
  const decoder = createSnapshotDecoder();
  const turns = new TurnBudget(clock);
  for await (const piece of contentOf(chunks)) {
    decoder.push(piece);
    while (stepped(decoder)) await turns.step();
  }
  const state = decoder.end();
  if (!state.ok) throw new InvariantError(state.error.message);
  return state.value;
}

/**
 * Yields to the event loop after a time limit, or after a step limit because simulated clocks do not advance during
 * work.
 */
export class TurnBudget {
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
    if (this.#steps < TURN_STEPS && this.#clock.monotonicMs() - this.#startedMs < TURN_MS) return;
    await new Promise<void>((resolve) => void this.#clock.after(0, resolve));
    this.#startedMs = this.#clock.monotonicMs();
    this.#steps = 0;
  }
}

function stepped(decoder: SnapshotDecoder): boolean {
  const step = decoder.step();
  if (!step.ok) throw new InvariantError(step.error.message);
  return step.value;
}

/** Yields a snapshot's content without its membership header. */
async function* contentOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let head: Uint8Array | null = new Uint8Array();
  for await (const chunk of chunks) {
    if (head === null) {
      yield chunk;
      continue;
    }
    head = joined([head, chunk]);
    if (head.length < MEMBERSHIP_BYTES_MAX) continue;
    yield head.subarray(decodeMembership(head).end);
    head = null;
  }
  if (head !== null) yield head.subarray(decodeMembership(head).end);
}
