import type { AppView } from "../../../host/definitions/service-types.ts";
import { createServicesClient } from "../../client/services.ts";
import { type ClusterTask, findReachableTask, matchTasks, servicePathOf } from "../../client/tasks.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import { printNotice } from "../../output/terminal.ts";
import { isHealthy } from "../service/progress.ts";

/** Prefers a ready instance, and among those the newest version. @throws as `findReachableTask` */
export async function findInstance(
  query: string,
  tasks: readonly ClusterTask[],
  flags: ServiceFlags,
): Promise<ClusterTask> {
  const matches = matchTasks(query, tasks, { isExact: true });
  const [first] = matches;
  const path = first && servicePathOf(first.id, first.framework.name);
  const isAlike = matches.every(
    (task) => task.name === first?.name && servicePathOf(task.id, task.framework.name) === path,
  );
  if (path === undefined || matches.length === 1 || !isAlike) return findReachableTask(query, tasks);
  const running = matches.filter(({ state }) => state === "TASK_RUNNING");
  const ready = await fetchReadyIds(path, flags);
  const chosen = ready.flatMap((id) => running.find((task) => task.id === id) ?? [])[0] ?? running[0];
  if (chosen === undefined) return findReachableTask(query, tasks);
  if (!ready.includes(chosen.id))
    printNotice(`no instance of ${path} is known to be ready; using ${chosen.id}`);
  return chosen;
}

/** Empty if the services do not respond, which is when an operator needs a shell most. */
async function fetchReadyIds(path: string, flags: ServiceFlags): Promise<readonly string[]> {
  const response = await createServicesClient(flags)
    .then((client) => client.get<{ readonly app: AppView }>(`/v2/apps${path}?embed=app.backends`))
    .catch(() => undefined);
  const { tasks = [], backends = [], healthChecks = [] } = response?.app ?? {};
  // Only a service with ports has backends, which have also passed their readiness checks.
  const ready = tasks.filter((task) =>
    backends.length > 0
      ? backends.some(({ taskId }) => taskId === task.id)
      : (isHealthy(task) ?? healthChecks.length === 0),
  );
  return ready.toSorted((a, b) => (b.version ?? "").localeCompare(a.version ?? "")).map(({ id }) => id);
}
