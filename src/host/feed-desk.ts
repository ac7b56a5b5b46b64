// Produces the operator event stream on the read replica. It derives the events from the log as the leader does, and
// encodes them.
import { viewerWith } from "../api/answers/seen.ts";
import { Audience } from "../api/operator/audience.ts";
import type { AskedList } from "../api/types.ts";
import type { Follower } from "../history/index.ts";
import { assert } from "../kernel/assert.ts";
import { effectsOf } from "../state/effects-of.ts";
import type { Post } from "./history.ts";

type Followed = Pick<Follower, "state" | "watchAfter">;

export class FeedDesk {
  readonly #follower: Followed;
  readonly #post: Post;
  readonly #audience = new Audience<number>();

  constructor(follower: Followed, post: Post) {
    this.#follower = follower;
    this.#post = post;
    follower.watchAfter((event) => {
      if (this.#audience.isEmpty) return;
      for (const effect of effectsOf(event, follower.state))
        if (effect.to === "operators") this.#audience.tell(effect.event, follower.state);
    });
  }

  /** Subscribes to the events after the current state. */
  open(id: number, { question, eyes }: AskedList): void {
    assert(question.kind === "message", "an event stream must start with an operator API call");
    this.release();
    this.#audience.join(id, question.format, eyes === null ? null : viewerWith(eyes, this.#follower.state));
  }

  close(id: number): void {
    this.#audience.leave(id);
  }

  /** Sends the buffered events. */
  release(): void {
    for (const { listeners, chunks } of this.#audience.take()) {
      // Copied, because pooled buffers cannot be transferred to another thread.
      const own = new Uint8Array(chunks);
      this.#post({ kind: "events", ids: listeners, chunks: own }, [own.buffer]);
    }
  }
}
