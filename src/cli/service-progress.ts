// Counts the instances of an app or pod that are ready at a target version.
import { saysEveryAgent } from "../frameworks/services/core/spec.ts";
import { NotFoundError, type ServicesClient } from "./client/services.ts";
import type { AppShown, PodStatusShown, TaskShown } from "./service-shapes.ts";

export interface Progress {
  /** The current version. Absent if the service is deleted. */
  readonly version?: string;
  readonly done: number;
  readonly total: number;
}

/** A deleted service has no instances to wait for. */
export async function progressOf(client: ServicesClient, id: string, version: string): Promise<Progress> {
  const shown = await orNothing(client.get<{ readonly app: AppShown }>(`/v2/apps${id}`));
  if (shown !== undefined) return appProgress(shown.app, version);
  const pod = await orNothing(client.get<PodStatusShown>(`/v2/pods${id}::status`));
  if (pod === undefined) return { done: 0, total: 0 };
  const stable = (pod.instances ?? []).filter(({ status }) => status === "STABLE").length;
  const total = pod.spec.scaling.instances;
  return { done: Math.min(stable, total), total, version: pod.spec.version };
}

export async function orNothing<Value>(work: Promise<Value>): Promise<Value | undefined> {
  return work.catch((error: unknown) => {
    if (error instanceof NotFoundError) return undefined;
    throw error;
  });
}

/** Counts only the instances started since the last change other than scaling. */
function appProgress(app: AppShown, version: string): Progress {
  const { healthChecks = [], labels = {}, tasks = [], versionInfo } = app;
  const since = versionInfo?.lastConfigChangeAt ?? version;
  const ready = tasks.filter(
    (task) =>
      task.state === "TASK_RUNNING" &&
      task.version >= since &&
      (healthChecks.length === 0 || isHealthy(task) === true),
  );
  const total = saysEveryAgent(labels) ? Math.max(1, tasks.length) : app.instances;
  return { done: Math.min(ready.length, total), total, version: app.version };
}

/** Returns undefined before the first health check, or if there are no health checks. */
export function isHealthy({ healthCheckResults = [] }: TaskShown): boolean | undefined {
  return healthCheckResults.length === 0 ? undefined : healthCheckResults.every(({ alive }) => alive);
}
