// The route table for jobs: Metronome's routes, and Chronos' with and without the `/v1` prefix.
import { message } from "../../shared/api/reply.ts";
import * as chronos from "./chronos.ts";
import type { JobsHandler, JobsRoute } from "./context.ts";
import * as metronome from "./metronome.ts";

type Row = readonly [method: JobsRoute["method"], path: string, handle: JobsHandler];

const METRONOME: readonly Row[] = [
  ["GET", "/v1/jobs", metronome.listJobs],
  ["POST", "/v1/jobs", metronome.postJob],
  ["GET", "/v1/jobs/{id}", metronome.getJob],
  ["PUT", "/v1/jobs/{id}", metronome.putJob],
  ["DELETE", "/v1/jobs/{id}", metronome.deleteJob],
  ["GET", "/v1/jobs/{id}/schedules", metronome.listSchedules],
  ["POST", "/v1/jobs/{id}/schedules", metronome.postSchedule],
  ["GET", "/v1/jobs/{id}/schedules/{schedule}", metronome.getSchedule],
  ["PUT", "/v1/jobs/{id}/schedules/{schedule}", metronome.putSchedule],
  ["DELETE", "/v1/jobs/{id}/schedules/{schedule}", metronome.deleteSchedule],
  ["GET", "/v1/jobs/{id}/runs", metronome.listRuns],
  ["POST", "/v1/jobs/{id}/runs", metronome.postRun],
  ["GET", "/v1/jobs/{id}/runs/{run}", metronome.getRun],
  ["POST", "/v1/jobs/{id}/runs/{run}/actions/stop", metronome.stopRun],
  ["GET", "/v1/queue", metronome.getQueue],
  ["POST", "/v0/scheduled-jobs", metronome.postJob],
  ["PUT", "/v0/scheduled-jobs/{id}", metronome.putScheduledJob],
];

const CHRONOS: readonly Row[] = [
  ["GET", "/jobs", chronos.listJobs],
  ["GET", "/jobs/search", chronos.searchJobs],
  ["POST", "/iso8601", chronos.postScheduled],
  ["PUT", "/iso8601", chronos.postScheduled],
  ["POST", "/dependency", chronos.postDependent],
  ["PUT", "/dependency", chronos.postDependent],
  ["PUT", "/job/success/{id}", chronos.markSuccess],
  ["GET", "/job/{id}", chronos.getJob],
  ["PUT", "/job/{id}", chronos.runJob],
  ["DELETE", "/job/{id}", chronos.deleteJob],
  ["DELETE", "/task/kill/{id}", chronos.killTasks],
  ["GET", "/graph/dot", chronos.getGraph],
];

export const JOB_ROUTES: readonly JobsRoute[] = [
  ...METRONOME.map(routeOf),
  ...["/v1/scheduler", "/scheduler"].flatMap((base) =>
    CHRONOS.map(([method, path, handle]) => routeOf([method, base + path, handle])),
  ),
];

function routeOf([method, path, handle]: Row): JobsRoute {
  return {
    method,
    path,
    permission: method === "GET" ? "view" : "change",
    body: "any",
    handle: ({ jobs }, request) =>
      jobs === undefined
        ? message(503, "The jobs framework has not started on the leader yet")
        : handle(jobs, request),
  };
}
