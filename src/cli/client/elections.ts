// Abandons the CLI's request to a master when another leader has been elected.

import type { GroupTerm } from "../../contract/election/protocol.ts";
import type { AskLeader, LeaderTracker } from "../../contract/election/tracker.ts";
import { knownMasters } from "../../contract/known-masters.ts";
import { resolvePlatform } from "../../frameworks/sdk/default-platform.ts";
import { askLeaderOver, trackerOf } from "../../frameworks/sdk/transport/election.ts";
import { trustFromEnvironment } from "../../http/client.ts";
import { type HttpResponse, type RequestOptions, request } from "./http.ts";

/** The abandoned request may have taken effect. */
export class NewLeaderError extends Error {}

export function trackerFor(masters: readonly string[]): LeaderTracker {
  return trackerOf(knownMasters(masters), resolvePlatform().clock);
}

/** @throws NewLeaderError, or as `request` */
export async function requestWatched(
  masters: readonly string[],
  to: { readonly master: string; readonly term?: GroupTerm },
  path: string,
  options: RequestOptions,
): Promise<HttpResponse> {
  const abort = new AbortController();
  const onNewLeader = (leader: string): void =>
    abort.abort(new NewLeaderError(`${to.master} does not respond, and ${leader} now leads`));
  const { clock, connect } = resolvePlatform();
  let overTransport: AskLeader | undefined;
  const ask: AskLeader = (...query) => {
    overTransport ??= askLeaderOver(connect(trustFromEnvironment()), clock);
    return overTransport(...query);
  };
  const watch = trackerFor(masters).watch({ ...to, ask, onNewLeader });
  const signal = options.signal ? AbortSignal.any([options.signal, abort.signal]) : abort.signal;
  try {
    return await request(`http://${to.master}${path}`, { ...options, signal });
  } catch (error) {
    throw abort.signal.reason ?? error;
  } finally {
    watch.end();
  }
}
