// Counts the instances of an app or pod that are ready at a target version.
import { hasEveryAgentLabel } from "../../../frameworks/services/core/settings/labels.ts";
import type { RunSpec } from "../../../frameworks/services/model.ts";
import type { AppView, PodStatusView, TaskView } from "../../../host/definitions/service-types.ts";
import { NotFoundError, type ServicesClient } from "../../client/services.ts";

export interface Progress {
  readonly done: number;
  readonly total: number;
}

/** For more services, one request for all is cheaper than one for each. */
const SINGLE_REQUESTS_MAX = 8;

export function versionsOf(specs: readonly RunSpec[]): ReadonlyMap<string, string> {
  return new Map(specs.map(({ definition }) => [definition.id, definition.version]));
}

/** @param versions the target of each service. A deleted service has no entry in the result. */
export async function fetchProgress(
  client: ServicesClient,
  versions: ReadonlyMap<string, string>,
): Promise<ReadonlyMap<string, Progress>> {
  const ids = [...versions.keys()];
  const views = await (ids.length > SINGLE_REQUESTS_MAX
    ? fetchAllViews(client)
    : Promise.all(ids.map((id) => fetchView(client, id))));
  const progress = new Map<string, Progress>();
  for (const view of views) {
    const version = view && versions.get(view.id);
    if (view === undefined || version === undefined) continue;
    progress.set(view.id, "spec" in view ? podProgress(view) : appProgress(view, version));
  }
  return progress;
}

async function fetchView(client: ServicesClient, id: string): Promise<AppView | PodStatusView | undefined> {
  const response = await undefinedIfNotFound(client.get<{ readonly app: AppView }>(`/v2/apps${id}`));
  return response?.app ?? (await undefinedIfNotFound(client.get<PodStatusView>(`/v2/pods${id}::status`)));
}

async function fetchAllViews(client: ServicesClient): Promise<readonly (AppView | PodStatusView)[]> {
  const { apps } = await client.get<{ readonly apps: readonly AppView[] }>("/v2/apps?embed=apps.tasks");
  return [...apps, ...(await client.get<readonly PodStatusView[]>("/v2/pods/::status"))];
}

function podProgress({ instances = [], spec }: PodStatusView): Progress {
  const stable = instances.filter(({ status }) => status === "STABLE").length;
  const total = spec.scaling.instances;
  return { done: Math.min(stable, total), total };
}

export async function undefinedIfNotFound<Value>(request: Promise<Value>): Promise<Value | undefined> {
  return request.catch((error: unknown) => {
    if (error instanceof NotFoundError) return undefined;
    throw error;
  });
}

/** Counts only the instances started since the last change other than scaling. */
function appProgress(app: AppView, version: string): Progress {
  const { healthChecks = [], labels = {}, tasks = [], versionInfo } = app;
  const since = versionInfo?.lastConfigChangeAt ?? version;
  const ready = tasks.filter(
    (task) =>
      task.state === "TASK_RUNNING" &&
      task.version !== undefined &&
      task.version >= since &&
      (healthChecks.length === 0 || isHealthy(task) === true),
  );
  const total = hasEveryAgentLabel(labels) ? Math.max(1, tasks.length) : app.instances;
  return { done: Math.min(ready.length, total), total };
}

/** Returns undefined before the first health check, or if there are no health checks. */
export function isHealthy({ healthCheckResults = [] }: TaskView): boolean | undefined {
  return healthCheckResults.length === 0 ? undefined : healthCheckResults.every(({ alive }) => alive);
}
