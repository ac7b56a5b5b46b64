// Plugs the jobs core into the framework runtime.

import type { BuiltInFramework } from "../runtime/runner.ts";
import type { SchedulerSettings } from "../runtime/scheduler.ts";
import type { KeyStore } from "../sdk/index.ts";
import type { NamespaceCache } from "../shared/caches/namespace-cache.ts";
import type { SecretCache } from "../shared/caches/secret-cache.ts";
import type { JobsPorts, RunningJobs } from "./core/ports.ts";
import { JOBS_RECORDS } from "./core/records.ts";
import { startJobs } from "./core/start.ts";
import {
  declarationOf,
  type JobsStoreEntry,
  parseStoreEntry,
  storeKeyOf,
  storeValueOf,
} from "./core/store-entries.ts";
import { namespaceOfJob } from "./core/store-room.ts";
import { jobsOwnership } from "./ownership.ts";
import { newTaskPlacement } from "./place-task.ts";
import { createCalendar } from "./schedule/calendar.ts";
import { lacksUpload } from "./uploads.ts";

const FRAMEWORK_NAME = "jobs";

export interface JobsFrameworkOptions extends Pick<JobsPorts, "extendTasks"> {
  readonly store: KeyStore;
  readonly scheduler: Omit<SchedulerSettings, "name">;
  /** Shared with the services. */
  readonly secrets: Pick<SecretCache, "find" | "versionOf" | "ready">;
  readonly namespaces: Pick<NamespaceCache, "ready" | "watch" | "current">;
}

export function jobsFramework({
  store,
  scheduler,
  secrets,
  namespaces,
  ...ownPorts
}: JobsFrameworkOptions): BuiltInFramework<JobsStoreEntry, RunningJobs> {
  return {
    store,
    scheduler: { ...scheduler, name: FRAMEWORK_NAME, revocableResources: true },
    records: JOBS_RECORDS,
    ownership: jobsOwnership,
    encode: (entry, format) => [
      storeKeyOf(entry),
      entry.value === undefined
        ? undefined
        : { value: storeValueOf(entry, format), declares: declarationOf(entry) },
    ],
    async recover(stored, ports) {
      await Promise.all([secrets.ready, namespaces.ready]);
      const jobs = startJobs(
        {
          ...ports,
          ...ownPorts,
          calendar: createCalendar(),
          place: newTaskPlacement(secrets.find),
          secretVersion: secrets.versionOf,
        },
        stored.flatMap(({ key, value }) => parseStoreEntry(key, value) ?? []),
      );
      const unwatch = namespaces.watch(
        (next) => void jobs.handle({ kind: "namespaces", namespaces: next }).catch(() => undefined),
      );
      return {
        core: {
          ...jobs,
          lacksUpload({ jobId, work }) {
            const name = namespaceOfJob(jobId);
            return lacksUpload(scheduler, namespaces.current.policies.has(name) ? name : "", work);
          },
        },
        roles: jobs.state().offerControl.roles,
        async handle(input) {
          if (input.kind === "subscribed" || input.kind === "offers" || input.kind === "status")
            await jobs.handle(input);
        },
        adopter: jobs.adopter,
        needsVolumes: () => jobs.needsVolumes(),
        demand: () => jobs.demand(),
        stop(cause) {
          unwatch();
          jobs.stop(cause);
        },
      };
    },
  };
}
