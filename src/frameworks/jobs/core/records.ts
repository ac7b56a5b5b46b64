// The schemas of the jobs framework's records.

import { converted } from "../../../contract/schema/requests.ts";
import type { StoredJob } from "../../../migrations/frameworks/jobs/definitions/stored.ts";
import { kill, skips } from "../../runtime/records/causes.ts";
import { type RecordTypes, recordType } from "../../runtime/records/codec.ts";
import {
  boolean,
  code,
  constant,
  definition,
  dictionary,
  type Exact,
  flag,
  list,
  number,
  record,
  string,
  stringMap,
  strings,
  variants,
} from "../../runtime/records/schemas.ts";
import { runSpec } from "../definitions/schema.ts";
import type { RunSpec, Schedule } from "../definitions/types.ts";
import type { JobProgress, Run, Task } from "./model.ts";

const given = definition(runSpec, [
  "cpus",
  "mem",
  "disk",
  "gpus",
  "env",
  "secrets",
  "artifacts",
  "networks",
  "volumes",
  "placement",
  "restart",
  "instances",
  "priority",
]);
const pins = record<Pick<RunSpec, "secretVersions">>({}, { secretVersions: dictionary(number) });
const work: Exact<RunSpec> = { read: (...input) => pins.read(...input) && given.read(...input) };

const schedule = record<Schedule>(
  {
    id: string,
    timezone: string,
    concurrencyPolicy: constant("ALLOW", "FORBID", "REPLACE"),
    enabled: boolean,
    missedRuns: constant("LATEST", "ALL"),
  },
  { cron: string, cronText: string, interval: string, startingDeadlineSeconds: number },
);

const job = record<StoredJob>(
  {
    id: string,
    labels: stringMap,
    dependencies: list(record({ id: string }, { enabled: boolean })),
    schedules: list(schedule),
    run: work,
  },
  { description: string, ownDeadlines: strings, pinnedImage: record({ name: string, digest: string }, {}) },
);

const pair = converted(
  strings,
  ([a, b]) => (a === undefined || b === undefined ? undefined : ([a, b] as const)),
  "must have two items",
);

const progress = record<JobProgress>(
  { schedules: dictionary(number), met: strings, successCount: number, failureCount: number },
  {
    metRuns: list(pair),
    stoppedCount: number,
    oomKills: number,
    lastSuccessAt: number,
    lastFailureAt: number,
    createdBy: string,
    definedBy: string,
    skips,
  },
);

const outcome = constant("succeeded", "failed", "stopped");

const run = record<Run>(
  {
    id: string,
    jobId: string,
    work,
    createdAt: number,
    cause: variants({
      request: record({}, {}),
      schedule: record({ scheduleId: string, at: number }, {}),
      dependencies: record({}, {}),
    }),
    launchBy: number,
  },
  {
    skewMs: number,
    createdBy: string,
    idBase: number,
    imageDigest: string,
    replaces: strings,
    isSubmission: flag,
    after: strings,
    hold: record({}, { by: string }),
    deferredMs: number,
    kill,
    stopping: record({ outcome }, { message: string, cause: code() }),
    end: record({ outcome, at: number }, { message: string, cause: code() }),
  },
);

const task = record<Task>(
  {
    index: number,
    attempt: number,
    failures: number,
    lost: number,
    phase: constant("live", "waiting", "succeeded", "failed", "stopped"),
    state: string,
    agentId: string,
    host: string,
    launchedAt: number,
  },
  {
    skewMs: number,
    cause: code(),
    killCause: code(),
    exitCode: number,
    peakMemoryBytes: number,
    idBase: number,
    isUnstarted: flag,
    preemptions: number,
    lostSeconds: number,
    drains: number,
    agentName: string,
    message: string,
    launchFailure: code(),
    startedAt: number,
    endedAt: number,
    retryAt: number,
    unreachableSince: number,
  },
);

export const JOBS_RECORDS: RecordTypes<{
  framework: string;
  job: StoredJob;
  progress: JobProgress;
  run: Run;
  task: Task;
}> = {
  framework: recordType(string),
  job: recordType(job),
  progress: recordType(progress),
  run: recordType(run),
  task: recordType(task),
};
