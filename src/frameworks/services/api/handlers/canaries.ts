// `/v2/canaries`, which Marathon does not have: lists the updates that wait for a promotion, and promotes one.
import { errorReply, json, message, notFound } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam, queryFlag } from "../../../shared/api/request.ts";
import { canaryStatusOf } from "../../canary-status.ts";
import type { ApiContext } from "../context.ts";
import { deploymentReply } from "../deployment-replies.ts";
import { instancesOf } from "../render/specs.ts";
import type { ReplyTo } from "../responses.ts";

export function listCanaries({ services }: ApiContext): ReplyTo<"GET /v2/canaries"> {
  const state = services.state();
  // A deployment is hidden if it also changes services that the client may not view.
  const { deployments } = services.unrestrictedState?.() ?? state;
  const canaries = [...deployments.values()].flatMap((deployment) =>
    Object.keys(deployment.canaries ?? {}).flatMap((id) => {
      const spec = state.desired.specs.get(id);
      const specAt = (version: string) => state.versions.get(id)?.get(version);
      return (spec && canaryStatusOf({ spec, specAt, deployment, instances: instancesOf(state, id) })) ?? [];
    }),
  );
  return json({ canaries });
}

export async function promoteCanaries(
  { services }: ApiContext,
  request: ApiRequest,
): Promise<ReplyTo<"POST /v2/canaries/{id+}/promote">> {
  const id = idParam(request);
  const promoted = await services.promote(id, { force: queryFlag(request, "force") });
  if (promoted.ok) return deploymentReply(promoted.value);
  if (promoted.error.kind === "rejected") return errorReply(promoted.error);
  if (!services.state().desired.specs.has(id)) return notFound(`Service '${id}' does not exist`);
  return promoted.error.kind === "no-canaries"
    ? message(409, `${id} has no canaries to promote`)
    : message(
        409,
        `The canaries of ${id} are not all healthy; see tepui why ${id}, or promote them with --force`,
      );
}
