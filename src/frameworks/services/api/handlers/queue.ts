// Handlers for `/v2/queue`: the launch queue and backoff resets.

import { json, notFound, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam } from "../../../shared/api/request.ts";
import type { ApiContext } from "../context.ts";
import { isQueued, renderQueue } from "../render/queue.ts";
import { instancesOf } from "../render/specs.ts";

export function getQueue({ services }: ApiContext, { query }: ApiRequest): Reply {
  const withUnusedOffers = query.getAll("embed").includes("lastUnusedOffers");
  const queue = renderQueue({ state: services.state(), nowMs: services.now().nowMs, withUnusedOffers });
  return json({ queue });
}

export function resetDelay({ services }: ApiContext, request: ApiRequest): Reply {
  const id = idParam(request);
  const state = services.state();
  if (!state.desired.specs.has(id) || !instancesOf(state, id).some(isQueued))
    return notFound(`Application ${id} not found in tasks queue.`);
  services.resetDelay(id);
  return { status: 204 };
}
