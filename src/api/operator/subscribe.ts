// The operator API's SUBSCRIBE: sends the current state, followed by a stream of events.
import { MASTER_CALLS } from "../../contract/master-calls.ts";
import { standingHeaders } from "../answers/from-here.ts";
import { eyesUnlessAll, viewerUnlessAll } from "../answers/visible-reply.ts";
import { unconfirmed } from "../context.ts";
import { EventStream } from "../http/event-stream.ts";
import type { Reply } from "../http/reply.ts";
import { seenRecord, subscribedRecord } from "./events.ts";
import type { OperatorExchange } from "./exchange.ts";
import type { Subscriber } from "./subscribers.ts";

/**
 * Events that occur while the state is built and confirmed are buffered and sent after it. Returns null once the stream
 * has started.
 */
export async function subscribe(exchange: OperatorExchange): Promise<Reply | null> {
  const { context, streams, format, target } = exchange;
  const { reads } = context;
  const viewer = viewerUnlessAll(context, exchange.caller, MASTER_CALLS.SUBSCRIBE);
  const subscriber = subscriberOf(exchange);
  const built = await reads.ask(
    { kind: "message", name: "state", format },
    { feed: streams.add(subscriber), instead: () => streams.tellEffects(subscriber, viewer) },
  );
  if (built !== null && (await built.confirmed)) {
    const whole = subscribedRecord(format, built.made);
    const first = viewer === null || reads.isSeen ? whole : seenRecord(viewer, format, whole);
    streams.begin(subscriber, first, standingHeaders(reads.standing));
    return null;
  }
  streams.remove(subscriber);
  return unconfirmed(context, target);
}

function subscriberOf({ context, streams, format, response, caller }: OperatorExchange): Subscriber {
  const { limits, backlog, reads, gate } = context;
  // Undefined while the principal may view everything. The read replica keeps filtering by the ACLs that it got at
  // subscription.
  const rules = () => eyesUnlessAll(context, caller, MASTER_CALLS.SUBSCRIBE)?.acls;
  const atFirst = rules();
  const subscriber: Subscriber = {
    stream: new EventStream({
      response,
      backlog,
      what: "operator event stream",
      unsentBytesMax: limits.streamUnsentBytesMax,
      onClosed: (reason) => streams.closed(subscriber, reason),
    }),
    format,
    held: [],
    heldBytes: 0,
    heartbeat: null,
    feeding: new AbortController(),
    isLasting: reads.isFromHere,
    async holds() {
      if (rules() !== atFirst) return false;
      // This stream survives leader changes, so the client never reconnects and must be authenticated again here.
      const identified = reads.isFromHere ? await gate.identify(response.req, false) : null;
      return (identified?.ok !== false || identified.error.status !== 401) && (await reads.keepsUp());
    },
  };
  return subscriber;
}
