// Handlers that list and cancel deployments under `/v2/deployments`.

import { jsonList, notFound, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, queryFlag } from "../../../shared/api/request.ts";
import type { ApiContext } from "../context.ts";
import { changeErrorReply, deploymentReply } from "../deployment-replies.ts";
import { renderDeployment } from "../render/deployments.ts";

export function listDeployments({ services }: ApiContext): Reply {
  const state = services.state();
  return jsonList(state.deployments.values(), (deployment) => renderDeployment(state, deployment));
}

/** Starts a rollback deployment. With `force`, only stops the deployment. */
export async function cancelDeployment({ services }: ApiContext, request: ApiRequest): Promise<Reply> {
  const id = request.params.id ?? "";
  const force = queryFlag(request, "force");
  const cancelled = await services.cancelDeployment(id, { force });
  if (!cancelled.ok) return changeErrorReply(cancelled.error);
  if (cancelled.value === undefined) return notFound(`DeploymentPlan ${id} does not exist`);
  return force ? { status: 202 } : deploymentReply(cancelled.value);
}
