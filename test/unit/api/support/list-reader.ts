// An in-process read replica. Data is copied between the two sides as it would be between threads.
import { HandingOver, TakingOver } from "../../../../src/api/answers/handed-over.ts";
import { Lists } from "../../../../src/api/answers/lists.ts";
import { type ListQuestion, seriesOf } from "../../../../src/api/answers/questions.ts";
import { seenWith } from "../../../../src/api/answers/seen.ts";
import type { Feed, ListReader } from "../../../../src/api/types.ts";
import { FeedDesk } from "../../../../src/host/feed-desk.ts";
import type { Clock } from "../../../../src/kernel/ports.ts";
import type { LocalMaster } from "./local-master.ts";

export interface TestListReader extends ListReader {
  /** Each query, with the log index that its response had to include. */
  readonly asked: (readonly [ListQuestion["kind"], number])[];
  /** The feeds of all subscribers. */
  readonly feeds: Feed[];
  /** Whether the replica responds. */
  isThere: boolean;
}

export function listReader(master: () => LocalMaster, clock: Clock): TestListReader {
  const [handing, taking] = [new HandingOver(), new TakingOver()];
  let lists: Lists | null = null;
  let desk: FeedDesk | null = null;
  return {
    asked: [],
    feeds: [],
    isThere: true,
    async list(given, feed) {
      if (!this.isThere) return null;
      const { question, asOf, own, eyes, leader } = structuredClone(given);
      this.asked.push([question.kind, asOf]);
      if (feed !== undefined) {
        const id = this.feeds.push(feed) - 1;
        desk ??= feedDesk(master(), this.feeds);
        desk.open(id, given);
        feed.over.addEventListener("abort", () => desk?.close(id));
      }
      const leads = () => leader;
      lists ??= new Lists({ ...own, advertised: () => own.advertised, master: master(), clock, leads });
      const whole = (await lists.ask(question))?.made;
      if (whole === undefined) return null;
      const shown = eyes === null ? whole : seenWith(eyes, master().state(), question, whole);
      const series = eyes === null ? seriesOf(question) : null;
      return taking.unpack(series, structuredClone(handing.pack(series, shown)));
    },
  };
}

function feedDesk(master: LocalMaster, feeds: readonly Feed[]): FeedDesk {
  const watchAfter = (after: LocalMaster["afterwards"]) => {
    master.afterwards = (event) => {
      after(event);
      desk.release();
    };
  };
  const desk = new FeedDesk({ state: master.state(), watchAfter }, (message) => {
    if (message.kind === "events") for (const id of message.ids) feeds[id]?.send(message.chunks);
  });
  return desk;
}
