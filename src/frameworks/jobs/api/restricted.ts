// Wraps the jobs with one principal's permissions. A job is authorized like the service with the same path.
import { pathOfJob } from "../../../contract/service-rules.ts";
import { err, type Result } from "../../../kernel/result.ts";
import { needsOfJob } from "../../services/api/launch-needs.ts";
import type { Rights } from "../../services/api/rights.ts";
import type { Refusal } from "../../services/definitions/refusal.ts";
import type { JobsState } from "../core/model.ts";
import type { JobRefusal, RunningJobs } from "../core/ports.ts";
import type { Work } from "../definitions/types.ts";

/** Thrown past the handlers, whose error responses are Metronome's and Chronos' own. */
export class JobForbidden extends Error {
  readonly refusal: Refusal;

  constructor(refusal: Refusal) {
    super(refusal.body.message);
    this.refusal = refusal;
  }
}

/** Write methods reject with JobForbidden if the principal lacks permission. */
export function restrictedJobs(jobs: RunningJobs, rights: Rights): RunningJobs {
  const maySee = (id: string): boolean => rights.maySee(pathOfJob(id));
  const workOf = (id: string): Work | undefined => jobs.state().jobs.get(id)?.definition.run;
  const authorize = (id: string, work?: Work): void => {
    const refusal =
      rights.refusalToChange(pathOfJob(id)) ??
      (work === undefined ? undefined : rights.refusalToLaunch(needsOfJob(work)));
    if (refusal !== undefined) throw new JobForbidden(refusal);
  };
  let seen: JobsState | undefined;
  const change = async <Value>(
    action: string,
    id: string,
    act: () => Promise<Result<Value, JobRefusal>>,
  ): Promise<Result<Value, JobRefusal>> => {
    const { principal } = rights;
    const result = await (principal === null
      ? act()
      : jobs.onBehalfOf({ principal, action, about: [pathOfJob(id)] }, act));
    seen = undefined;
    if (result.ok || result.error.kind !== "has-dependents") return result;
    const dependents = result.error.dependents.map((id) => (maySee(id) ? id : "(hidden)"));
    return err({ kind: "has-dependents", dependents });
  };
  return {
    ...jobs,
    state() {
      seen ??= rights.seesAll ? jobs.state() : visibleJobs(jobs.state(), maySee);
      return seen;
    },
    async define(definition, ...rest) {
      await rights.askAbout(needsOfJob(definition.run));
      authorize(definition.id, definition.run);
      const hidden = definition.dependencies.map(({ id }) => id).filter((id) => !maySee(id));
      if (hidden.length > 0) return err({ kind: "unknown-dependencies", ids: hidden });
      return await change("defined job", definition.id, () => jobs.define(definition, ...rest));
    },
    async start(id, ...rest) {
      const work = workOf(id);
      if (work !== undefined) await rights.askAbout(needsOfJob(work));
      authorize(id, workOf(id));
      return await change("started job", id, () => jobs.start(id, ...rest));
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

function visibleJobs(state: JobsState, maySee: (id: string) => boolean): JobsState {
  const dependents = [...state.dependents].filter(([id]) => maySee(id));
  return {
    ...state,
    jobs: new Map([...state.jobs].filter(([id]) => maySee(id))),
    runs: new Map([...state.runs].filter(([, { run }]) => maySee(run.jobId))),
    dependents: new Map(dependents.map(([id, others]) => [id, new Set([...others].filter(maySee))])),
  };
}
