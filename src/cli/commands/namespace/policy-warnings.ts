// Finds the existing services and jobs that the workload policy of a namespace refuses, or that run as a newly bound user.

import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { requirementsOfJob } from "../../../frameworks/jobs/api/authorization.ts";
import { admitJob } from "../../../frameworks/jobs/api/namespaces.ts";
import { confinedRunSpec } from "../../../frameworks/jobs/definitions/namespaces.ts";
import { parseJob } from "../../../frameworks/jobs/definitions/parse.ts";
import { requirementsOfSpec } from "../../../frameworks/services/api/auth/launch-requirements.ts";
import { checkSpecPolicy } from "../../../frameworks/services/placement/policy.ts";
import type { Namespaces } from "../../../frameworks/shared/definitions/namespaces.ts";
import { formatValidationError } from "../../../host/definitions/client.ts";
import { fetchCurrentDefinitions } from "../../../host/definitions/preview.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { clusterTarget } from "../../client/masters.ts";
import { createServicesClient, hasServicesFramework } from "../../client/services.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import { isInScope } from "../../flags/namespace-scope.ts";
import { undefinedIfNotFound } from "../service/progress.ts";

/** Never rejects, because the namespace has already been created. */
export async function policyWarnings(
  namespace: string,
  flags: OperatorFlags,
  boundUser?: string,
): Promise<readonly string[]> {
  try {
    return (await hasServicesFramework(clusterTarget(flags)))
      ? await fetchWarnings(namespace, flags, boundUser)
      : [];
  } catch (error) {
    return [`Warning: cannot check existing services and jobs against the policy: ${errorMessage(error)}`];
  }
}

async function fetchWarnings(
  namespace: string,
  { master }: OperatorFlags,
  boundUser: string | undefined,
): Promise<readonly string[]> {
  const client = await createServicesClient({ master });
  const [{ desired, settings }, jobs = []] = await Promise.all([
    fetchCurrentDefinitions(client),
    undefinedIfNotFound(client.get<readonly { readonly id: string }[]>("/v1/jobs")),
  ]);
  const services = [...desired.specs].filter(([id]) => isInScope(id, { namespace }));
  const warning = (subject: string, violation: string | undefined, users: readonly string[]) => {
    if (violation !== undefined) return [`Warning: ${subject} cannot launch new tasks: ${violation}`];
    return boundUser !== undefined && users.includes(boundUser)
      ? [
          `Warning: ${subject} runs as ${boundUser}, but another member may have defined it before the binding. Review or remove it.`,
        ]
      : [];
  };
  return [
    ...services.flatMap(([id, spec]) =>
      warning(
        `service ${id}`,
        checkSpecPolicy(spec, settings.namespaces)?.error,
        requirementsOfSpec(spec).users,
      ),
    ),
    ...jobs
      .filter(({ id }) => isInScope(pathOfJob(id), { namespace }))
      .flatMap((job) =>
        warning(`job ${jobName(job.id)}`, jobViolation(job, settings.namespaces), usersOfJob(job)),
      ),
  ];
}

function jobViolation(json: unknown, namespaces: Namespaces): string | undefined {
  const job = parseJob(json);
  if (!job.ok) return undefined;
  // The jobs framework moves the job to the namespace's role and network.
  const run = confinedRunSpec(job.value.id, job.value.run, namespaces);
  const admitted = admitJob({ ...job.value, run }, namespaces);
  return admitted.ok ? undefined : formatValidationError(admitted.error.body);
}

function usersOfJob(json: unknown): readonly string[] {
  const job = parseJob(json);
  return job.ok ? requirementsOfJob(job.value.id, job.value.run).users : [];
}
