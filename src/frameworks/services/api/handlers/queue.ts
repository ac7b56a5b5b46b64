// Handlers for `/v2/queue`: the launch queue and backoff resets.
import type { ApiContext } from "../context.ts";
import { json, nothingThere, type Reply } from "../reply.ts";
import { type ApiRequest, idIn } from "../request.ts";
import { isWaiting, shownQueue } from "../shown/queue.ts";
import { instancesOf } from "../shown/specs.ts";

export function showQueue({ services, clock }: ApiContext, { query }: ApiRequest): Reply {
  const withUnusedOffers = query.getAll("embed").includes("lastUnusedOffers");
  const queue = shownQueue({ state: services.state(), nowMs: clock.wallMs(), withUnusedOffers });
  return json({ queue });
}

export function resetDelay({ services }: ApiContext, request: ApiRequest): Reply {
  const id = idIn(request);
  const state = services.state();
  if (!state.wanted.specs.has(id) || !instancesOf(state, id).some(isWaiting))
    return nothingThere(`Application ${id} not found in tasks queue.`);
  services.resetDelay(id);
  return { status: 204 };
}
