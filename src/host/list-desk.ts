// Serves cluster-wide list requests on the read replica, with the same code as the main thread.
import { setImmediate as immediately, setTimeout as pause } from "node:timers/promises";
import { HandingOver } from "../api/answers/handed-over.ts";
import { Lists } from "../api/answers/lists.ts";
import { seriesOf } from "../api/answers/questions.ts";
import { seenWith } from "../api/answers/seen.ts";
import { PAGES_KEPT_MS } from "../api/limits.ts";
import type { AskedList, OwnFacts } from "../api/types.ts";
import type { Pieces } from "../contract/composed.ts";
import { type Packed, packedPiece } from "../contract/packed-pieces.ts";
import type { Follower } from "../history/index.ts";
import type { Tracer } from "../kernel/ports.ts";
import type { Post } from "./history.ts";
import { nodeClock } from "./node-clock.ts";

/** The longest run before yielding to the event loop. Milliseconds. */
const SLICE_MS = 10;
/**
 * After a response, the next identical request waits as long as that response took, up to this limit. So clients that
 * poll continuously share responses and use at most half a core. Milliseconds.
 */
const REST_MS_MAX = 500;

/** Identical requests that are queued and will share one response. */
interface Group {
  /** The latest request, because the ACLs may have changed. */
  asked: AskedList;
  isPacked: boolean;
  /** By request id: the callback for when the response starts being built. */
  readonly askers: Map<number, () => void>;
}

/** The unfiltered response as of a log index. */
interface Whole {
  readonly index: number;
  readonly pieces: Pieces;
}

export class ListDesk {
  readonly #follower: Follower;
  readonly #lists: Lists;
  readonly #post: Post;
  readonly #tracer: Tracer;
  readonly #handing = new HandingOver();
  readonly #waiting = new Map<string, Group>();
  /** By query. Retained until the main thread drops its cached pages. */
  readonly #wholes = new Map<string, Whole>();
  /** By query: resolves when the next response may start. */
  readonly #turns = new Map<string, Promise<void>>();
  /** By query: the timer that expires the cached pages on both threads. */
  readonly #kept = new Map<string, NodeJS.Timeout>();
  #leader: AskedList["leader"] = null;

  constructor(follower: Follower, { advertised, startedAt, flags }: OwnFacts, post: Post, tracer: Tracer) {
    this.#follower = follower;
    this.#lists = new Lists({
      master: {
        state: () => follower.state,
        watch: (before) => follower.watch(before),
        confirmRead: async () => true,
      },
      clock: nodeClock,
      pace: { sliceMs: SLICE_MS, restMs: 0 },
      advertised: () => advertised,
      startedAt,
      flags,
      leads: () => this.#leader,
    });
    this.#post = post;
    this.#tracer = tracer;
  }

  /** @param onStart called when building starts; the response reflects the state at that time or later */
  ask(id: number, asked: AskedList, onBegin: () => void = () => undefined): void {
    const { question, eyes } = asked;
    const key = JSON.stringify([question, eyes === null ? "all" : eyes.caller]);
    const waiting = this.#waiting.get(key);
    if (waiting !== undefined) {
      waiting.askers.set(id, onBegin);
      waiting.asked = asked;
      waiting.isPacked ||= asked.isPacked;
      return;
    }
    const group: Group = { asked, isPacked: asked.isPacked, askers: new Map([[id, onBegin]]) };
    this.#waiting.set(key, group);
    const turn = (this.#turns.get(key) ?? Promise.resolve()).then(async () => {
      this.#waiting.delete(key);
      const began = nodeClock.monotonicMs();
      await this.#answer(group);
      await pause(Math.min(REST_MS_MAX, nodeClock.monotonicMs() - began));
      if (this.#turns.get(key) === turn) this.#turns.delete(key);
    });
    this.#turns.set(key, turn);
  }

  async #answer({ asked, isPacked, askers }: Group): Promise<void> {
    const { question, eyes } = asked;
    const ids = [...askers.keys()];
    for (const onBegin of askers.values()) onBegin();
    const began = nodeClock.monotonicMs();
    try {
      const whole = await this.#wholeFor(asked);
      const series = eyes === null ? seriesOf(question) : null;
      const pieces = eyes === null ? whole : seenWith(eyes, this.#follower.state, question, whole);
      const packed = isPacked ? await packedInSlices(this.#handing.unpacked(series, pieces)) : undefined;
      this.#handOver(ids, series, pieces, packed);
      const ms = Math.round(nodeClock.monotonicMs() - began);
      this.#tracer.debug("list built", { kind: question.kind, readers: ids.length, ms });
    } catch (error) {
      this.#tracer.error("list failed", { question, error: String(error) });
      this.#post({ kind: "list", ids, series: null, answer: null });
    } finally {
      // Also for filtered responses, which are derived from the same pages.
      const kept = seriesOf(question);
      if (kept !== null) this.#keep(kept);
    }
  }

  /** Reuses the previous response if the state is unchanged. */
  async #wholeFor({ question, leader }: AskedList): Promise<Pieces> {
    const series = seriesOf(question);
    const { index } = this.#follower;
    // Every response includes the leader.
    if (leader?.id !== this.#leader?.id) this.#wholes.clear();
    this.#leader = leader;
    const before = series === null ? undefined : this.#wholes.get(series);
    if (before?.index === index) return before.pieces;
    const pieces = (await this.#lists.ask(question))?.made;
    if (pieces === undefined) throw new Error("the list build was abandoned");
    if (series !== null) this.#wholes.set(series, { index, pieces });
    return pieces;
  }

  #handOver(
    ids: readonly number[],
    series: string | null,
    pieces: Pieces,
    packed?: ReadonlyMap<string, Packed>,
  ): void {
    const answer = this.#handing.pack(series, pieces, packed);
    const moved = [answer.texts, ...answer.pages.values()].map(({ buffer }) => buffer);
    this.#post({ kind: "list", ids, series, answer }, moved);
  }

  #keep(series: string): void {
    clearTimeout(this.#kept.get(series));
    const end = (): void => {
      this.#kept.delete(series);
      this.#wholes.delete(series);
      this.#handing.forget(series);
      this.#post({ kind: "forget", series });
    };
    this.#kept.set(series, setTimeout(end, PAGES_KEPT_MS));
  }
}

/** Compresses in time slices, so that the thread can process other messages in between. */
async function packedInSlices(pieces: ReadonlyMap<string, Uint8Array>): Promise<ReadonlyMap<string, Packed>> {
  const packed = new Map<string, Packed>();
  let began = nodeClock.monotonicMs();
  for (const [name, piece] of pieces) {
    packed.set(name, packedPiece(piece));
    if (nodeClock.monotonicMs() - began < SLICE_MS) continue;
    await immediately();
    began = nodeClock.monotonicMs();
  }
  return packed;
}
