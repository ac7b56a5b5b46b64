// The jobs' part of the routes of secrets.
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import type { JobSecrets } from "../../shared/api/secret-users.ts";
import { secretNamesOf } from "../../shared/tasks/secrets.ts";
import type { RunningJobs } from "../core/ports.ts";
import { JobForbidden, restrictedJobs } from "./authorization.ts";

export function jobSecrets(running: () => RunningJobs | undefined): JobSecrets {
  return {
    list: () =>
      running()
        ?.state()
        .jobs.values()
        .map(({ definition: { id, run } }) => ({
          id,
          path: pathOfJob(id),
          names: secretNamesOf(run.secrets),
          versions: run.secretVersions,
        }))
        .toArray(),
    async refresh(id, { rights, namespaces }) {
      const jobs = running();
      const definition = jobs?.state().jobs.get(id)?.definition;
      if (jobs === undefined || definition === undefined)
        return "the job has just been removed, or the jobs have stopped";
      const { secretVersions: _, ...run } = definition.run;
      const permitted = rights === undefined ? jobs : restrictedJobs(jobs, rights, namespaces());
      try {
        const defined = await permitted.define({ ...definition, run }, "replace");
        return defined.ok ? undefined : `the job was refused (${defined.error.kind})`;
      } catch (error) {
        if (error instanceof JobForbidden) return error.message;
        throw error;
      }
    },
  };
}
