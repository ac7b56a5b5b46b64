// An in-process read replica. Data is copied between the two sides as it would be between threads.

import { filterList } from "../../../../src/api/lists/filter-list.ts";
import { Lists } from "../../../../src/api/lists/lists.ts";
import { PageReceiver, PageSender } from "../../../../src/api/lists/page-transfer.ts";
import { type ListQuery, seriesOf } from "../../../../src/api/lists/queries.ts";
import type { Feed, ReadReplica } from "../../../../src/api/types.ts";
import { EventStreamHandler } from "../../../../src/host/read-replica/event-handler.ts";
import type { Clock } from "../../../../src/kernel/ports.ts";
import type { LocalMaster } from "./local-master.ts";

export interface TestReadReplica extends ReadReplica {
  /** Each query, with the log index that its response had to include. */
  readonly queries: (readonly [ListQuery["kind"], number])[];
  /** The feeds of all subscribers. */
  readonly feeds: Feed[];
  /** Whether the replica responds. */
  isAvailable: boolean;
}

export function createReadReplica(master: () => LocalMaster, clock: Clock): TestReadReplica {
  const [sender, receiver] = [new PageSender(), new PageReceiver()];
  let lists: Lists | null = null;
  let handler: EventStreamHandler | null = null;
  return {
    queries: [],
    feeds: [],
    isAvailable: true,
    async list(request, feed) {
      if (!this.isAvailable) return null;
      const { query, asOf, self: ownInfo, filter, leader } = structuredClone(request);
      this.queries.push([query.kind, asOf]);
      if (feed !== undefined) {
        const id = this.feeds.push(feed) - 1;
        handler ??= feedHandler(master(), this.feeds);
        handler.subscribe(id, request);
        feed.signal.addEventListener("abort", () => handler?.unsubscribe(id));
      }
      const leaderInfo = () => leader;
      lists ??= new Lists({
        ...ownInfo,
        advertised: () => ownInfo.advertised,
        master: master(),
        clock,
        leaderInfo,
      });
      const unfiltered = (await lists.query(query))?.value;
      if (unfiltered === undefined) return null;
      const filtered = filter === null ? unfiltered : filterList(filter, master().state(), query, unfiltered);
      const series = filter === null ? seriesOf(query) : null;
      return receiver.unpack(series, structuredClone(sender.pack(series, filtered)));
    },
  };
}

function feedHandler(master: LocalMaster, feeds: readonly Feed[]): EventStreamHandler {
  const watchAfter = (after: LocalMaster["afterEvent"]) => {
    master.afterEvent = (event) => {
      after(event);
      handler.flush();
    };
  };
  const handler = new EventStreamHandler({ state: master.state(), watchAfter }, (message) => {
    if (message.kind === "events") for (const id of message.ids) feeds[id]?.send(message.chunks);
  });
  return handler;
}
