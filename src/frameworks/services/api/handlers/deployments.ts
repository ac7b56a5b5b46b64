// Handlers that list and cancel deployments under `/v2/deployments`.
import type { ApiContext } from "../context.ts";
import { deployed, nothingThere, type Reply, refused, rows } from "../reply.ts";
import { type ApiRequest, flag } from "../request.ts";
import { shownDeployment } from "../shown/deployments.ts";

export function listDeployments({ services }: ApiContext): Reply {
  const state = services.state();
  return rows(state.deployments.values(), (deployment) => shownDeployment(state, deployment));
}

/** Starts a rollback deployment. With `force`, only stops the deployment. */
export async function cancelDeployment({ services }: ApiContext, request: ApiRequest): Promise<Reply> {
  const id = request.named.id ?? "";
  const force = flag(request, "force");
  const cancelled = await services.cancelDeployment(id, { force });
  if (!cancelled.ok) return refused(cancelled.error);
  if (cancelled.value === undefined) return nothingThere(`DeploymentPlan ${id} does not exist`);
  return force ? { status: 202 } : deployed(cancelled.value);
}
