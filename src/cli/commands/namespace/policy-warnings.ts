// Finds the existing services and jobs that the workload policy of a new namespace refuses.
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { admitJob } from "../../../frameworks/jobs/api/namespaces.ts";
import { confinedRunSpec } from "../../../frameworks/jobs/definitions/namespaces.ts";
import { parseJob } from "../../../frameworks/jobs/definitions/parse.ts";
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
export async function policyWarnings(namespace: string, flags: OperatorFlags): Promise<readonly string[]> {
  try {
    return (await hasServicesFramework(clusterTarget(flags))) ? await fetchWarnings(namespace, flags) : [];
  } catch (error) {
    return [`Warning: cannot check existing services and jobs against the policy: ${errorMessage(error)}`];
  }
}

async function fetchWarnings(namespace: string, { master }: OperatorFlags): Promise<readonly string[]> {
  const client = await createServicesClient({ master });
  const [{ desired, settings }, jobs = []] = await Promise.all([
    fetchCurrentDefinitions(client),
    undefinedIfNotFound(client.get<readonly { readonly id: string }[]>("/v1/jobs")),
  ]);
  const services = [...desired.specs].filter(([id]) => isInScope(id, { namespace }));
  return [
    ...services.flatMap(([id, spec]) =>
      warning(`service ${id}`, checkSpecPolicy(spec, settings.namespaces)?.error),
    ),
    ...jobs
      .filter(({ id }) => isInScope(pathOfJob(id), { namespace }))
      .flatMap((job) => warning(`job ${jobName(job.id)}`, jobViolation(job, settings.namespaces))),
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

function warning(subject: string, violation: string | undefined): readonly string[] {
  return violation === undefined ? [] : [`Warning: ${subject} cannot launch new tasks: ${violation}`];
}
