// `/v2/rebalance`, which Marathon does not have: spreads the instances of services again, and lists the moves in progress.

import { ok } from "../../../../kernel/result.ts";
import { errorReply, json, notFound } from "../../../shared/api/reply.ts";
import { type ApiRequest, queryFlag } from "../../../shared/api/request.ts";
import { absolutePath, isWithin } from "../../../shared/definitions/paths.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { ApiContext } from "../context.ts";
import { checkNamespaceRules } from "../guards/namespaces.ts";
import type { ReplyTo } from "../responses.ts";

const REFUSED = "the rules of its namespace would refuse new instances";

export function listMoves({ services }: ApiContext): ReplyTo<"GET /v2/rebalance"> {
  const moving = [...services.state().instances.values()].filter(({ isMoving }) => isMoving === true);
  return json({
    moves: moving.map(({ id, specId, place }) => ({ service: specId, instance: id, from: place?.host })),
  });
}

/** Each `id` is a service or a group. Without one, all services of `namespace` that the client may change are rebalanced. */
export async function rebalance(
  context: ApiContext,
  request: ApiRequest,
): Promise<ReplyTo<"POST /v2/rebalance">> {
  const { services, rights, settings } = context;
  const paths = request.query.getAll("id").map((id) => absolutePath(id));
  const { desired } = services.state();
  for (const path of paths) {
    const denial = rights?.checkChange(path);
    if (denial !== undefined) return errorReply(denial);
    if (!desired.specs.has(path) && !desired.groups.has(path))
      return notFound(`Service '${path}' does not exist`);
  }
  const scope = paths.length > 0 ? paths : [absolutePath(request.query.get("namespace") ?? "/")];
  const isSelected = (id: PathId) => scope.some((path) => id === path || isWithin(id, path));
  await services.refreshAgents?.();
  const plan = await services.rebalance([...desired.specs.keys()].filter(isSelected), { dryRun: true });
  const uneven = [...new Set(plan.moves.map(({ service }) => service))];
  const refused = uneven.filter(
    (id) => !checkNamespaceRules(desired, ok(desired), settings.namespaces, [id]).ok,
  );
  const allowed = uneven.filter((id) => !refused.includes(id));
  const { moves } = await services.rebalance(allowed, { dryRun: queryFlag(request, "dryRun") });
  return json({
    moves,
    skipped: [...plan.skipped, ...refused.map((service) => ({ service, reason: REFUSED }))],
  });
}
