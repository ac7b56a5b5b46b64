// `/v2/events`: authorizes a subscriber and attaches it to the event hub.
import type { ServerResponse } from "node:http";
import type { PlatformClock } from "../../sdk/index.ts";
import { EVENT_STREAMS_MAX, VERDICT_CACHE_MS } from "../../shared/api/limits.ts";
import { accepts } from "../../shared/api/media-types.ts";
import { message } from "../../shared/api/reply.ts";
import { clientIpOf } from "../../shared/api/request.ts";
import type { StreamHandler } from "../../shared/api/server.ts";
import type { Admission } from "../../shared/auth/gate.ts";
import type { Rights } from "../../shared/auth/rights.ts";
import type { Services } from "../interfaces.ts";
import { eventForMember } from "./auth/member-events.ts";
import type { EventFilter, EventHub } from "./event-hub.ts";

export function eventStreamHandler(
  services: Services,
  events: EventHub,
  clock: PlatformClock,
): StreamHandler {
  return async (request, response, query, gate) => {
    if (request.method !== "GET" || !accepts(request.headers.accept, "text/event-stream"))
      return { status: 405 };
    const admit = () => gate?.admit(request, "view", true);
    const admission = await admit();
    if (admission?.kind === "rejected") return admission.reply;
    const rights = admission?.rights.mayViewAll === false ? admission.rights : undefined;
    if (rights?.isMember === false)
      return message(
        403,
        "The event stream covers all services, so it requires permission to view all of them",
      );
    if (events.subscriberCount >= EVENT_STREAMS_MAX)
      return message(503, `${EVENT_STREAMS_MAX} event streams are open (EVENT_STREAMS_MAX)`);
    response.writeHead(200, {
      "Cache-Control": "no-cache, no-store, must-revalidate",
      "Content-Type": "text/event-stream;charset=utf-8",
      Connection: "close",
    });
    response.flushHeaders();
    const filter = rights && memberFilter(response, rights, admit, clock);
    events.attach(services, response, clientIpOf(request), query.getAll("event_type"), filter);
    return null;
  };
}

/** Authorizes an open stream again periodically, so that it follows changes of membership. */
function memberFilter(
  response: ServerResponse,
  initial: Rights,
  admit: () => Promise<Admission> | undefined,
  clock: PlatformClock,
): EventFilter {
  let rights = initial;
  const schedule = () => clock.after(VERDICT_CACHE_MS, () => void authorize());
  const authorize = async (): Promise<void> => {
    const admission = await admit();
    if (admission?.kind !== "admitted" || response.destroyed) return void response.destroy();
    rights = admission.rights;
    timer = schedule();
  };
  let timer = schedule();
  response.once("close", () => timer.cancel());
  return (event) => eventForMember(event, rights);
}
