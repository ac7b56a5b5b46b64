// The operator API's SUBSCRIBE: sends the current state, followed by a stream of events.
import { isMember } from "../../access/workloads.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import { MASTER_CALLS } from "../../contract/calls/master-calls.ts";
import { unconfirmedReply } from "../context.ts";
import { EventStream } from "../http/event-stream.ts";
import type { Reply } from "../http/reply.ts";
import { filterIfRestricted, viewerIfRestricted } from "../lists/filter-reply.ts";
import { freshnessHeaders } from "../lists/follower-reads.ts";
import { filterRecord, subscribedRecord } from "./events.ts";
import type { OperatorExchange } from "./exchange.ts";
import type { Subscriber } from "./subscribers.ts";

/**
 * Events that occur while the state is built and confirmed are buffered and sent after it. Returns null once the stream
 * has started.
 */
export async function subscribe(exchange: OperatorExchange): Promise<Reply | null> {
  const { context, streams, format, target } = exchange;
  const { reads } = context;
  const viewer = viewerIfRestricted(context, exchange.principal, MASTER_CALLS.SUBSCRIBE);
  const subscriber = createSubscriber(exchange);
  const built = await reads.query(
    { kind: "message", name: "state", format },
    { feed: streams.add(subscriber), onLocalBuild: () => streams.useLeaderEffects(subscriber, viewer) },
  );
  if (built !== null && (await built.confirmed)) {
    const unfiltered = subscribedRecord(format, built.value);
    const first = viewer === null || reads.isFiltered ? unfiltered : filterRecord(viewer, format, unfiltered);
    streams.start(subscriber, first, freshnessHeaders(reads.freshness));
    return null;
  }
  streams.remove(subscriber);
  return unconfirmedReply(context, target);
}

function createSubscriber({ context, streams, format, response, principal }: OperatorExchange): Subscriber {
  const { limits, backlog, reads, gate } = context;
  // Undefined while the principal may view everything. The read replica keeps filtering by the ACLs that it got at
  // subscription.
  const currentAcls = () => filterIfRestricted(context, principal, MASTER_CALLS.SUBSCRIBE)?.acls;
  const initialAcls = currentAcls();
  const subscriber: Subscriber = {
    stream: new EventStream({
      response,
      backlog,
      description: "operator event stream",
      unsentBytesMax: limits.streamUnsentBytesMax,
      onClosed: (reason) => streams.onClosed(subscriber, reason),
    }),
    format,
    buffered: [],
    bufferedBytes: 0,
    heartbeat: null,
    feedAbort: new AbortController(),
    survivesFailover: reads.allowsFollowerRead,
    async isValid() {
      if (currentAcls() !== initialAcls) return false;
      // A stream that survives leader changes never reconnects, and a member's filter depends on its memberships.
      const needsAuthentication = reads.allowsFollowerRead || isMember(principal);
      const identity = needsAuthentication ? await gate.authenticate(response.req, false) : null;
      if (identity?.ok === true && rightsOf(identity.value) !== rightsOf(principal)) return false;
      return (identity?.ok !== false || identity.error.status === 429) && (await reads.isCaughtUp());
    },
  };
  return subscriber;
}

function rightsOf(principal: Principal | null): string {
  return JSON.stringify([principal?.role, principal?.memberships]);
}
