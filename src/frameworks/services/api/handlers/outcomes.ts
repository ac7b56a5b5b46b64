// `GET /v2/outcomes`: what has become of the versions that a change has created. Marathon has no such route.

import { json, message } from "../../../shared/api/reply.ts";
import type { ApiRequest } from "../../../shared/api/request.ts";
import { absolutePath } from "../../../shared/definitions/paths.ts";
import { rollbackAt } from "../../core/deployments/deployments.ts";
import { failuresOf, type Outcome, outcomeOf } from "../../core/deployments/outcomes.ts";
import { crashedTaskOf } from "../../core/instances/failures.ts";
import { serviceOfRelease } from "../../core/releases/release-spec.ts";
import { versionOf } from "../../core/run-spec.ts";
import { instanceIdOf } from "../../core/tasks/find-task.ts";
import type { Deployment, RunSpec, ServicesState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import type { ReplyTo } from "../responses.ts";

/**
 * `version` and `deployment` come from the response to a change. `service` selects one service, and its desired version if the
 * change has left it as it was.
 */
export function listOutcomes({ services }: ApiContext, { query }: ApiRequest): ReplyTo<"GET /v2/outcomes"> {
  const [service, version, deploymentId] = ["service", "version", "deployment"].map(
    (name) => query.get(name)?.trim() || undefined,
  );
  if ((service ?? version ?? deploymentId) === undefined)
    return message(400, "Specify a service, a version or a deployment");
  const visible = services.state();
  // A deployment is hidden if it also has services that the client may not view.
  const state = services.unrestrictedState?.() ?? visible;
  const running = state.deployments.get(deploymentId ?? "");
  const ids = service === undefined ? [...visible.versions.keys()] : [absolutePath(service)];
  const sent = ids.flatMap((id) => {
    const history = visible.versions.has(id) ? state.versions.get(id) : undefined;
    const fallback =
      running?.after.get(id) ?? (service === undefined ? undefined : state.desired.specs.get(id));
    const isOwn = ({ lastDeployment }: RunSpec) =>
      deploymentId !== undefined && lastDeployment?.id === deploymentId;
    const spec =
      history?.get(version ?? "") ??
      [...(history?.values() ?? [])].find(isOwn) ??
      (fallback && history?.get(versionOf(fallback)));
    return spec === undefined || serviceOfRelease(id) !== undefined ? [] : spec;
  });
  const outcomes = sent.map(outcomeReader(state, deploymentId));
  return json({ outcomes: outcomes.map((each) => withCrashedTask(state, each)) });
}

function withCrashedTask({ lastFailures }: ServicesState, outcome: Outcome): Outcome {
  const { service, version, status } = outcome;
  if (status !== "failing" && status !== "rolled-back") return outcome;
  const crashedTaskId = crashedTaskOf(lastFailures.get(service), version);
  return crashedTaskId === undefined ? outcome : { ...outcome, crashedTaskId };
}

function outcomeReader(state: ServicesState, ownId: string | undefined): (sent: RunSpec) => Outcome {
  const deployments = new Map<string, Deployment>();
  for (const each of state.deployments.values())
    for (const id of each.after.keys()) deployments.set(id, each);
  const failures = new Map<Deployment, ReturnType<typeof failuresOf>>();
  return (sent) => {
    const { id } = sent.definition;
    const deployment = deployments.get(id);
    const outcome = outcomeOf(
      sent,
      (version) => state.versions.get(id)?.get(version),
      (spec) =>
        deployment?.after.get(id)?.definition.version === versionOf(spec) ? deployment.id : undefined,
    );
    if (deployment === undefined || outcome.status !== "running") return outcome;
    const hasTimeout = rollbackAt(deployment) !== undefined;
    // Another command's deployment may go on with other services, long after this one has finished.
    const isDone = sent.wasHealthy === true && versionOf(sent) === deployment.version && !hasTimeout;
    if (isDone && deployment.id !== ownId) return { ...outcome, status: "finished" };
    if (deployment.pausedAt !== undefined) return { ...outcome, status: "paused" };
    // A deployment with a timeout is never reported as failing, because the timeout decides its outcome.
    if (hasTimeout) return { ...outcome, hasTimeout };
    const failing = failures.getOrInsertComputed(deployment, () => failuresOf(state, deployment));
    const own = failing.get(id);
    const isRetrying = (taskId: string) => findInstance(state, taskId)?.condition === "Running";
    if (failing.values().every(({ taskId }) => isRetrying(taskId))) return outcome;
    const reason = own === undefined ? "another service of the deployment keeps failing" : own.message;
    return { ...outcome, status: "failing", reason };
  };
}

function findInstance({ instances }: ServicesState, taskId: string) {
  return instances.get(instanceIdOf(taskId) ?? "");
}
