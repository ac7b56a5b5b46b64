// The real cores of the jobs and the services, for the quick cluster.

import type { TaskStatus } from "../../contract/types.ts";
import type { JobsPorts, RunningJobs } from "../../frameworks/jobs/core/ports.ts";
import { startJobs } from "../../frameworks/jobs/core/start.ts";
import { type JobsStoreEntry, storeKeyOf } from "../../frameworks/jobs/core/store-entries.ts";
import { newTaskPlacement } from "../../frameworks/jobs/place-task.ts";
import { createCalendar } from "../../frameworks/jobs/schedule/calendar.ts";
import { AGENT_ADDRESSES_POLL_MS_MIN } from "../../frameworks/runtime/limits.ts";
import type { RunningServices } from "../../frameworks/services/core/ports.ts";
import { hasReadinessChecks, healthChecksOf } from "../../frameworks/services/core/run-spec.ts";
import { startServices } from "../../frameworks/services/core/start.ts";
import { keyOf, type StateEntry } from "../../frameworks/services/core/state/entries.ts";
import { instanceIdOf } from "../../frameworks/services/core/tasks/find-task.ts";
import { replacementChecker } from "../../frameworks/services/placement/admission.ts";
import { knownAgentsOf } from "../../frameworks/services/placement/listed-agents.ts";
import { placeInstance } from "../../frameworks/services/placement/place-instance.ts";
import { asId } from "../../kernel/ids.ts";
import { checkAdmission, listActiveAgents, listNamespaces } from "./master-queries.ts";
import type { CoreKind } from "./scheduler.ts";

/** A task then has only a reference to the secret, which no quick agent resolves. */
const noSecret = () => undefined;

export function jobsCore(
  extra: Pick<JobsPorts, "recordedRunId"> = {},
): CoreKind<JobsStoreEntry, RunningJobs> {
  return {
    keyOf: storeKeyOf,
    start(ports, entries, cluster) {
      const extendTasks: JobsPorts["extendTasks"] = async ({ frameworkId, taskIds, timeLimitSeconds }) => {
        const decision = cluster.submit({
          kind: "extend-tasks",
          frameworkId: asId(frameworkId),
          taskIds: taskIds.map((id) => asId(id)),
          timeLimitMs: timeLimitSeconds * 1_000,
        });
        if (decision.kind === "rejected") throw new Error(decision.rejection.message);
      };
      const place = newTaskPlacement(noSecret);
      const jobs = startJobs({ ...ports, ...extra, calendar: createCalendar(), place, extendTasks }, entries);
      return {
        api: jobs,
        async handle(input) {
          if (input.kind === "subscribed" || input.kind === "offers" || input.kind === "status")
            await jobs.handle(input);
        },
        setNamespaces: (namespaces) => void jobs.handle({ kind: "namespaces", namespaces }),
        needsVolumes: () => jobs.needsVolumes(),
        demand: () => jobs.demand(),
      };
    },
  };
}

export const SERVICES_CORE: CoreKind<StateEntry, RunningServices> = {
  keyOf,
  start(ports, entries, cluster, principal) {
    const checkReplacement = replacementChecker(
      { check: async (request) => checkAdmission(cluster.state, cluster.clock.wallMs(), request) },
      noSecret,
    );
    const namespaces = listNamespaces(cluster.state);
    const services = startServices(
      {
        ...ports,
        place: placeInstance,
        checkReplacement,
        secret: noSecret,
        namespaces,
        ...(principal !== null && { principal }),
      },
      entries,
    );
    let listedAt = Number.NEGATIVE_INFINITY;
    return {
      api: services,
      handle(input) {
        // The real process polls the agents. Only the spread over offers needs them.
        if (input.kind === "offers" && cluster.now >= listedAt + AGENT_ADDRESSES_POLL_MS_MIN) {
          listedAt = cluster.now;
          void services.handle({ kind: "agents", agents: knownAgentsOf(listActiveAgents(cluster.state)) });
        }
        const handled = services.handle(input);
        if (input.kind === "status") reportChecks(services, input.status);
        return handled;
      },
      setNamespaces: (next) => void services.handle({ kind: "namespaces", namespaces: next }),
      needsVolumes: () => services.needsVolumes(),
      demand: () => services.demand(),
      budgets: () => services.budgets(),
    };
  },
};

/** No probes are sent. The health in a status update also stands for the checks that the scheduler would run. */
function reportChecks(services: RunningServices, { task_id, healthy: isHealthy }: TaskStatus): void {
  const { instances, versions } = services.liveState();
  const taskId = task_id.value;
  const instance = instances.get(instanceIdOf(taskId) ?? "");
  const spec = instance && versions.get(instance.specId)?.get(instance.specVersion);
  if (isHealthy === undefined || spec === undefined) return;
  for (const check of healthChecksOf(spec).keys())
    void services.handle({ kind: "health", taskId, check, isHealthy });
  if (isHealthy && hasReadinessChecks(spec))
    void services.handle({ kind: "readiness", taskId, isReady: true });
}
