// Produces the operator event stream on the read replica. It derives the events from the log as the leader does, and
// encodes them.
import { createViewer } from "../../api/lists/filter-list.ts";
import { EventFanout } from "../../api/operator/event-fanout.ts";
import type { ListRequest } from "../../api/types.ts";
import type { LogFollower } from "../../history/index.ts";
import { assert } from "../../kernel/assert.ts";
import { effectsOf } from "../../state/effects-of.ts";
import type { PostMessage } from "./read-replica.ts";

type Followed = Pick<LogFollower, "state" | "watchAfter">;

export class EventStreamHandler {
  readonly #follower: Followed;
  readonly #post: PostMessage;
  readonly #subscribers = new EventFanout<number>();

  constructor(follower: Followed, post: PostMessage) {
    this.#follower = follower;
    this.#post = post;
    follower.watchAfter((event) => {
      if (this.#subscribers.isEmpty) return;
      for (const effect of effectsOf(event, follower.state))
        if (effect.to === "operators") this.#subscribers.publish(effect.event, follower.state);
    });
  }

  /** Subscribes to the events after the current state. */
  subscribe(id: number, { query, filter }: ListRequest): void {
    assert(query.kind === "message", "an event stream must start with an operator API call");
    this.flush();
    this.#subscribers.add(
      id,
      query.format,
      filter === null ? null : createViewer(filter, this.#follower.state),
    );
  }

  unsubscribe(id: number): void {
    this.#subscribers.remove(id);
  }

  /** Sends the buffered events. */
  flush(): void {
    for (const { listeners, chunks } of this.#subscribers.take()) {
      // Copied, because pooled buffers cannot be transferred to another thread.
      const copy = new Uint8Array(chunks);
      this.#post({ kind: "events", ids: listeners, chunks: copy }, [copy.buffer]);
    }
  }
}
