// Wraps the jobs with one principal's permissions. A job is authorized like the service with the same path.

import { pathOfJob, taskUser } from "../../../contract/auth/service-rules.ts";
import { err, type Result } from "../../../kernel/result.ts";
import {
  DEFAULT_USER,
  type LaunchRequirements,
  runningAs,
  sourcesOf,
} from "../../shared/auth/launch-requirements.ts";
import { visibleDefinition } from "../../shared/auth/redaction.ts";
import type { Rights } from "../../shared/auth/rights.ts";
import { cachedCheck, VisibleMap } from "../../shared/auth/visible-map.ts";
import { type Namespaces, withBoundUser } from "../../shared/definitions/namespaces.ts";
import type { Rejection } from "../../shared/definitions/rejection.ts";
import type { JobsView } from "../core/model.ts";
import type { JobRejection, RunningJobs } from "../core/ports.ts";
import { checkPredecessors } from "../core/submissions/predecessors.ts";
import type { RunSpec } from "../definitions/types.ts";
import { volumeRequestsOfJob } from "../definitions/volumes.ts";

/** An exception, so that it bypasses the handlers, which build Metronome's and Chronos' own error responses. */
export class JobForbidden extends Error {
  readonly rejection: Rejection;

  constructor(rejection: Rejection) {
    super(rejection.body.message);
    this.rejection = rejection;
  }
}

/** Write methods reject with JobForbidden if the principal lacks permission. */
export function restrictedJobs(jobs: RunningJobs, rights: Rights, namespaces: Namespaces): RunningJobs {
  const mayView = (id: string): boolean => rights.mayView(pathOfJob(id));
  const runSpecOf = (id: string): RunSpec | undefined => jobs.state().jobs.get(id)?.definition.run;
  const authorize = (id: string, runSpec?: RunSpec): void => {
    const rejection =
      rights.checkChange(pathOfJob(id)) ??
      (runSpec === undefined ? undefined : rights.checkLaunch(requirementsOfJob(id, runSpec)));
    if (rejection !== undefined) throw new JobForbidden(rejection);
  };
  const change = async <Value>(
    action: string,
    id: string,
    act: () => Promise<Result<Value, JobRejection>>,
  ): Promise<Result<Value, JobRejection>> => {
    const { principal } = rights;
    const result = await (principal === null
      ? act()
      : jobs.onBehalfOf({ principal, action, about: [pathOfJob(id)] }, act));
    if (result.ok || result.error.kind !== "has-dependents") return result;
    const dependents = result.error.dependents.map((id) => (mayView(id) ? id : "(hidden)"));
    return err({ kind: "has-dependents", dependents });
  };
  return {
    ...jobs,
    state: () =>
      rights.mayViewAll && rights.mayChangeAll ? jobs.state() : visibleJobs(jobs.state(), rights),
    async define(given, ...rest) {
      // A change of schedules must not make a job from before the binding run as the client's user.
      const run =
        given.run === runSpecOf(given.id)
          ? given.run
          : withBoundUser(pathOfJob(given.id), given.run, namespaces);
      const definition = { ...given, run };
      await rights.loadUserVerdicts(requirementsOfJob(definition.id, definition.run));
      authorize(definition.id, definition.run);
      const hidden = definition.dependencies.map(({ id }) => id).filter((id) => !mayView(id));
      if (hidden.length > 0) return err({ kind: "unknown-dependencies", ids: hidden });
      return await change("defined job", definition.id, () => jobs.define(definition, ...rest));
    },
    async start(id, ...rest) {
      const runSpec = runSpecOf(id);
      if (runSpec !== undefined) await rights.loadUserVerdicts(requirementsOfJob(id, runSpec));
      authorize(id, runSpecOf(id));
      return await change("started job", id, () => jobs.start(id, ...rest));
    },
    async submit(given) {
      const { id } = given.definition;
      const run = withBoundUser(pathOfJob(id), given.definition.run, namespaces);
      const submission = { ...given, definition: { ...given.definition, run } };
      await rights.loadUserVerdicts(requirementsOfJob(id, run));
      authorize(id, run);
      const { after } = submission;
      const rejection =
        after.length === 0 ? null : checkPredecessors(visibleJobs(jobs.state(), rights), after);
      return rejection === null
        ? await change("submitted job", id, () => jobs.submit(submission))
        : err(rejection);
    },
    async update(run, update) {
      authorize(run.jobId);
      return await change("changed a run of job", run.jobId, () => jobs.update(run, update));
    },
    async removeSubmission(run) {
      authorize(run.jobId);
      return await change("deleted a run of job", run.jobId, () => jobs.removeSubmission(run));
    },
    async retry(run, retry) {
      await rights.loadUserVerdicts(requirementsOfJob(run.jobId, retry.work));
      authorize(run.jobId, retry.work);
      return await change("retried job", run.jobId, () => jobs.retry(run, retry));
    },
    async remove(id, ...rest) {
      authorize(id);
      return await change("deleted job", id, () => jobs.remove(id, ...rest));
    },
    async markSucceeded(id) {
      authorize(id);
      return await change("marked a success of job", id, () => jobs.markSucceeded(id));
    },
    async stopRun(id, runId) {
      authorize(id);
      return await change("stopped a run of job", id, () => jobs.stopRun(id, runId));
    },
  };
}

function visibleJobs(state: JobsView, rights: Rights): JobsView {
  const mayView = cachedCheck((id) => rights.mayView(pathOfJob(id)));
  const redact = (id: string, run: RunSpec) => visibleDefinition(run, pathOfJob(id), rights);
  return {
    ...state,
    jobs: new VisibleMap(state.jobs, ({ definition, progress }, id) =>
      mayView(id) ? { definition: { ...definition, run: redact(id, definition.run) }, progress } : undefined,
    ),
    runs: new VisibleMap(state.runs, (runState) => {
      const { run } = runState;
      return mayView(run.jobId)
        ? { ...runState, run: { ...run, work: redact(run.jobId, run.work) } }
        : undefined;
    }),
    dependents: new VisibleMap(state.dependents, (others, id) =>
      mayView(id) ? new Set([...others].filter(mayView)) : undefined,
    ),
  };
}

export function requirementsOfJob(id: string, runSpec: RunSpec): LaunchRequirements {
  const { user, docker, secrets, env, volumes } = runSpec;
  return {
    volumes: volumeRequestsOfJob(id, runSpec).map(({ name }) => name),
    ...runningAs(pathOfJob(id), [taskUser(user || DEFAULT_USER, docker?.parameters)]),
    secrets: sourcesOf(secrets, [...Object.values(env), ...volumes]),
  };
}
