// Lets a follower fetch the leader's commit index. A response that includes that entry is as fresh as the leader's own.
import type { ApiBasics } from "../basics.ts";
import { farEndOf, type KnownEnds } from "../passing/far-ends.ts";
import { type FarEnd, send } from "../passing/relay.ts";

/** After this timeout the leader may have been deposed, and the client is redirected to it or its successor. */
const ANSWER_MS_MAX = 5_000;

export interface Committed {
  readonly index: number;
  /** When the request to the leader was sent, in monotonic milliseconds. */
  readonly askedAt: number;
}

export type LeaderAsked = KnownEnds & Pick<ApiBasics, "clock">;

export class LeaderCommit {
  readonly #asked: LeaderAsked;
  #known: Committed | null = null;
  #asking: Promise<void> | null = null;

  constructor(asked: LeaderAsked) {
    this.#asked = asked;
  }

  /**
   * @param ageMsMax 0 forces a request that starts after this call
   * @returns null if the leader does not respond
   */
  async within(ageMsMax: number): Promise<Committed | null> {
    const from = this.#asked.clock.monotonicMs() - ageMsMax;
    if (ageMsMax === 0 || this.#known === null || this.#known.askedAt < from) await this.#askAnew();
    return this.#known !== null && this.#known.askedAt >= from ? this.#known : null;
  }

  /** Concurrent calls share one request. */
  async #askAnew(): Promise<void> {
    // A request in flight may have started too early.
    await this.#asking;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = null;
    });
    await this.#asking;
  }

  async #ask(): Promise<void> {
    const { clock } = this.#asked;
    const askedAt = clock.monotonicMs();
    const leader = farEndOf(this.#asked, "leader", "");
    if (!leader.ok) return;
    const over = new AbortController();
    const timer = clock.after(ANSWER_MS_MAX, () => over.abort());
    const index = await committedAt(leader.value, over.signal);
    timer.cancel();
    if (index !== null) this.#known = { index, askedAt };
  }
}

async function committedAt(leader: FarEnd, over: AbortSignal): Promise<number | null> {
  const errand = { method: "GET", path: "/tepui/v1/committed", body: "", headers: {} };
  const answer = await send(leader, errand, over);
  if ("body" in answer) return null;
  const said = Buffer.concat(await answer.toArray().catch(() => [])).toString("utf8");
  // Older masters do not have this endpoint.
  return answer.statusCode === 200 ? indexIn(said) : null;
}

function indexIn(json: string): number | null {
  try {
    const { index } = JSON.parse(json) as { readonly index?: unknown };
    return typeof index === "number" ? index : null;
  } catch {
    return null;
  }
}
