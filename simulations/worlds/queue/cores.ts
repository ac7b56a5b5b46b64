// The real cores of the jobs and the services, for the quick cluster.
import type { RunningJobs } from "../../../src/frameworks/jobs/core/ports.ts";
import { startJobs } from "../../../src/frameworks/jobs/core/start.ts";
import { type JobsStoreEntry, storeKeyOf } from "../../../src/frameworks/jobs/core/store-entries.ts";
import { parseJob } from "../../../src/frameworks/jobs/definitions/parse.ts";
import { newTaskPlacement } from "../../../src/frameworks/jobs/place-task.ts";
import { createCalendar } from "../../../src/frameworks/jobs/schedule/calendar.ts";
import type { RunningCore } from "../../../src/frameworks/runtime/core.ts";
import { startServices } from "../../../src/frameworks/services/core/start.ts";
import type { StateEntry } from "../../../src/frameworks/services/core/state/entries.ts";
import { changeApp, defaultSettings } from "../../../src/frameworks/services/definitions/index.ts";
import { replacementChecker } from "../../../src/frameworks/services/placement/admission.ts";
import { knownAgentsOf } from "../../../src/frameworks/services/placement/listed-agents.ts";
import { placeInstance } from "../../../src/frameworks/services/placement/place-instance.ts";
import { decodeEntries, encodeEntry } from "../../../src/frameworks/services/store/codec.ts";
import { NO_NAMESPACES } from "../../../src/frameworks/shared/definitions/namespaces.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { JOBS_FRAMEWORK, SERVICES_FRAMEWORK } from "../../../src/kernel/built-in/frameworks.ts";
import type { CoreKind } from "./scheduler.ts";

export interface JobsCore extends RunningCore {
  readonly jobs: RunningJobs;
  /** Defines a job with this `run` object, and starts it. */
  run(id: string, run: object): void;
}

export interface ServicesCore extends RunningCore {
  /** Creates or replaces an app. */
  put(id: string, app: object): void;
}

/** The quick cluster has no admission check. A test may replace the verdict. */
export const ADMISSION: Parameters<typeof replacementChecker>[0] = {
  check: async () => ({ status: "passed", reason: "" }),
};

const noSecret = () => undefined;

export const JOBS: CoreKind<JobsStoreEntry, JobsCore> = {
  name: JOBS_FRAMEWORK,
  keyOf: storeKeyOf,
  start(ports, entries) {
    const jobs = startJobs(
      {
        ...ports,
        calendar: createCalendar(),
        place: newTaskPlacement(noSecret),
      },
      entries.filter(({ value }) => value !== undefined),
    );
    return {
      jobs,
      async handle(input) {
        if (input.kind === "subscribed" || input.kind === "offers" || input.kind === "status")
          await jobs.handle(input);
      },
      demand: () => jobs.demand(),
      stop: () => jobs.stop(),
      run(id, run) {
        const definition = parseJob({ id, run: { cmd: "work", ...run } });
        assert(definition.ok, "a job is invalid", { definition });
        void jobs.define(definition.value, "upsert");
        void jobs.start(id);
      },
    };
  },
};

export const SERVICES: CoreKind<StateEntry, ServicesCore> = {
  name: SERVICES_FRAMEWORK,
  keyOf: (entry) => encodeEntry(entry)[0],
  start(ports, entries) {
    const stored = entries
      .map((entry) => encodeEntry(entry))
      .flatMap(([key, written]) => {
        const value = typeof written === "string" ? written : written?.value;
        return value === undefined ? [] : { key, value, version: 1 };
      });
    const checkReplacement = replacementChecker(ADMISSION, noSecret);
    const services = startServices(
      { ...ports, place: placeInstance, checkReplacement, secret: noSecret, namespaces: NO_NAMESPACES },
      decodeEntries(stored),
    );
    void services.handle({ kind: "agents", agents: knownAgentsOf([]) });
    return {
      handle: (input) => services.handle(input),
      demand: () => services.demand(),
      budgets: () => services.budgets(),
      stop: () => services.stop(),
      put(id, app) {
        const history = { spec: () => undefined, desiredState: () => undefined };
        const options = { partial: false, create: true, force: true };
        const edit = changeApp(
          id,
          { cmd: "serve", portDefinitions: [], ...app },
          options,
          history,
          defaultSettings,
        );
        assert(edit.ok, "an app is invalid", { edit });
        void services
          .change(edit.value.change, { force: true })
          .then((changed) => assert(changed.ok, JSON.stringify(changed)));
      },
    };
  },
};

/** Returns the job or the service of a task. */
export function workloadOfTask(taskId: string): string {
  const service = /^([^.]+)\.instance-/.exec(taskId)?.[1];
  return service === undefined ? taskId.slice(0, taskId.indexOf("_")) : `/${service.replaceAll("_", "/")}`;
}
