// Handlers that list and cancel deployments under `/v2/deployments`.
import type { ApiContext } from "../context.ts";
import { renderDeployment } from "../render/deployments.ts";
import { deploymentReply, errorReply, jsonList, notFound, type Reply } from "../reply.ts";
import { type ApiRequest, queryFlag } from "../request.ts";

export function listDeployments({ services }: ApiContext): Reply {
  const state = services.state();
  return jsonList(state.deployments.values(), (deployment) => renderDeployment(state, deployment));
}

/** Starts a rollback deployment. With `force`, only stops the deployment. */
export async function cancelDeployment({ services }: ApiContext, request: ApiRequest): Promise<Reply> {
  const id = request.params.id ?? "";
  const force = queryFlag(request, "force");
  const cancelled = await services.cancelDeployment(id, { force });
  if (!cancelled.ok) return errorReply(cancelled.error);
  if (cancelled.value === undefined) return notFound(`DeploymentPlan ${id} does not exist`);
  return force ? { status: 202 } : deploymentReply(cancelled.value);
}
