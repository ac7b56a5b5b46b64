// `/v1/runs`, which Metronome does not have: submits one-off runs, and reads and changes many runs by their ids.

import type { Result } from "../../../kernel/result.ts";
import { errorReply, json, type Reply } from "../../shared/api/reply.ts";
import { type ApiRequest, bodyOf } from "../../shared/api/request.ts";
import type { RequestScope } from "../../shared/api/route.ts";
import type { Rejection } from "../../shared/definitions/rejection.ts";
import { unknownRunMessage } from "../core/adoption.ts";
import type { Run, RunState } from "../core/model.ts";
import type { JobRejection, RunningJobs } from "../core/ports.ts";
import { parseRunIds, parseRunUpdate, parseSubmission, type RunIds } from "../definitions/run-requests.ts";
import { JobForbidden } from "./authorization.ts";
import type { JobsHandler } from "./context.ts";
import { rejectionReply } from "./metronome.ts";
import { renderRun } from "./render.ts";

export interface RunsResponses {
  "GET /v1/runs": Runs;
  "POST /v1/runs": RunDetail;
  "POST /v1/runs/actions/{action}": Runs;
}

export type RunDetail = ReturnType<typeof renderRunDetail>;

export interface Runs {
  /** The client's principal, to compare with the runs' owners. */
  readonly user: string | null;
  readonly runs: readonly RunDetail[];
  /** The ids for which the request failed. It has taken effect for all others. */
  readonly errors: readonly RunError[];
}

interface RunError extends Pick<Rejection["body"], "message" | "details"> {
  readonly id: string;
  /** The HTTP status that a request for this run alone would get. */
  readonly status: number;
}

export async function postSubmission(jobs: RunningJobs, request: ApiRequest): Promise<Reply<RunDetail>> {
  const body = bodyOf(request);
  const submission = body.ok ? parseSubmission(body.value) : body;
  if (!submission.ok) return errorReply(submission.error);
  const created = await jobs.submit(submission.value);
  if (!created.ok) return rejectionReply(created.error, request);
  return json(
    renderRunDetail({
      run: created.value,
      tasks: new Map(),
      live: 0,
      finished: 0,
      failed: 0,
      ready: new Set(),
    }),
    201,
  );
}

export function getRuns(jobs: RunningJobs, { query }: ApiRequest, scope: RequestScope): Reply<Runs> {
  const { runs } = jobs.state();
  const names = query.getAll("name");
  const ids = new Set(query.getAll("id").flatMap((text) => text.split(",").filter(Boolean)));
  const selected = query.has("id")
    ? [...ids].map((id) => runs.get(id) ?? notFound(id, jobs))
    : [...runs.values()].filter(({ run }) => names.length === 0 || names.includes(run.jobId));
  return runsReply(selected, scope);
}

export const stopRuns: JobsHandler = forEachRun(parseRunIds, (jobs, { id, jobId }) =>
  jobs.stopRun(jobId, id),
);

export const deleteRuns: JobsHandler = forEachRun(parseRunIds, (jobs, run) => jobs.removeSubmission(run));

export const updateRuns: JobsHandler = forEachRun(parseRunUpdate, (jobs, run, { ids: _, ...update }) =>
  jobs.update(run, update),
);

/** All steps run before the first one is awaited, so they share their store writes, and no run starts in between. */
function forEachRun<Body extends RunIds>(
  parse: (json: unknown) => Result<Body, Rejection>,
  act: (jobs: RunningJobs, run: Run, body: Body) => Promise<Result<Run, JobRejection>>,
): JobsHandler {
  return async (jobs, request, scope) => {
    const body = bodyOf(request);
    const parsed = body.ok ? parse(body.value) : body;
    if (!parsed.ok) return errorReply(parsed.error);
    const { runs } = jobs.state();
    const results = [...new Set(parsed.value.ids)].map(async (id) => {
      const runState = runs.get(id);
      return runState === undefined
        ? notFound(id, jobs)
        : await resultOf(runState, act(jobs, runState.run, parsed.value));
    });
    return runsReply(await Promise.all(results), scope);
  };
}

async function resultOf(
  runState: RunState,
  action: Promise<Result<Run, JobRejection>>,
): Promise<RunState | RunError> {
  const { id } = runState.run;
  try {
    const result = await action;
    if (result.ok) return { ...runState, run: result.value };
    return "reason" in result.error ? { id, status: 409, message: result.error.reason } : notFound(id);
  } catch (error) {
    if (!(error instanceof JobForbidden)) throw error;
    return { id, status: error.rejection.status, ...error.rejection.body };
  }
}

/** A run that the client may not view gets the same error. */
function notFound(id: string, jobs?: RunningJobs): RunError {
  return { id, status: 404, message: unknownRunMessage(jobs?.restore, id) ?? `run ${id} not found` };
}

function runsReply(results: readonly (RunState | RunError)[], { rights }: RequestScope): Reply<Runs> {
  return json({
    user: rights?.principal ?? null,
    runs: results.flatMap((each) => ("run" in each ? renderRunDetail(each) : [])),
    errors: results.flatMap((each) => ("run" in each ? [] : each)),
  });
}

/** Has no confidential values, and an empty list of tasks. */
export function renderRunDetail(runState: RunState) {
  const { isSubmission = false, cause, work, end } = runState.run;
  const { cmd, args, docker, ucr, role = "*", cpus, mem, gpus, priority, timeLimitSeconds = null } = work;
  return {
    ...renderRun(runState, false),
    isSubmission,
    trigger: cause.kind,
    outcome: end?.outcome ?? null,
    command: cmd ?? (args?.join(" ") || (docker?.image ?? ucr?.image.id ?? "")),
    role,
    cpus,
    mem,
    gpus,
    priority,
    timeLimitSeconds,
  };
}
