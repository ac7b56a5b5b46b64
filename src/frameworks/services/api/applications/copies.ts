// Keeps a copy apart from what exists already: other applications, services and jobs, and volumes with data.
import { pathOfJob } from "../../../../contract/auth/service-rules.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { isWithin } from "../../../shared/definitions/paths.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { ReleasedJobs } from "../../../shared/definitions/released-jobs.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { ReleasePlan } from "../../core/applications/model.ts";
import { hasVolumes } from "../../core/instances/instances.ts";
import type { ApiContext } from "../context.ts";
import { wholeState } from "./views.ts";

/** @param copyOf undefined if the request is not for a copy */
export function checkCopyName(
  context: ApiContext,
  jobs: ReleasedJobs,
  application: PathId,
  copyOf: PathId | undefined,
): Rejection | undefined {
  const { applications, desired } = wholeState(context);
  const latest = applications?.get(application)?.at(-1);
  const refuse = (reason: string) => createRejection(409, `${application} ${reason}`);
  if (copyOf === application) return refuse("is the original; give the copy another name");
  if (latest?.copyOf === copyOf) return undefined;
  if (latest?.copyOf !== undefined)
    return refuse(
      `is a copy of ${latest.copyOf}; to update it, apply the original's file with --name ${application}, ` +
        `or remove it with: tepui app rm ${application}`,
    );
  if (latest !== undefined)
    return refuse(`exists, and is not a copy of ${copyOf}; give the copy another name`);
  const paths = [...desired.specs.keys(), ...jobs.ids().map(pathOfJob)];
  return paths.some((path) => isWithin(path, application))
    ? refuse("has services or jobs already; give the copy another name")
    : undefined;
}

/** The expiry of a new copy would delete the persistent volumes that a user has kept. */
export function checkRetainedVolumes(context: ApiContext, plan: ReleasePlan): Rejection | undefined {
  const { application, copyOf, follows, expiresAfterSeconds } = plan;
  if (copyOf === undefined || follows > 0 || expiresAfterSeconds === undefined) return undefined;
  const hasRetained = [...wholeState(context).instances.values()].some(
    (instance) => instance.goal === "Stopped" && hasVolumes(instance) && plan.named.includes(instance.specId),
  );
  const refusal =
    `${application} would start with the data of retained persistent volumes, and delete them when it expires; ` +
    `give the copy another name, or delete them with: tepui service volumes --rm ${application}`;
  return hasRetained ? createRejection(409, refusal) : undefined;
}

/**
 * The named volumes of a new copy that exist already. An expiry deletes no volume that is older than its application, so a copy
 * that expires is refused.
 */
export async function reusedVolumesOf(
  { services }: ApiContext,
  { application, copyOf, follows, expiresAfterSeconds }: ReleasePlan,
  mounted: readonly string[],
): Promise<Result<readonly string[], Rejection>> {
  if (copyOf === undefined || follows > 0) return ok([]);
  const reused: string[] = [];
  try {
    for (const name of new Set(mounted)) if (await services.releases?.hasVolume(name)) reused.push(name);
  } catch (error) {
    return err(
      createRejection(503, `The volumes of ${application} cannot be checked: ${errorMessage(error)}`),
    );
  }
  if (reused.length === 0 || expiresAfterSeconds === undefined) return ok(reused);
  const commands = reused.map((name) => `tepui volume rm ${name}`).join("; ");
  const refusal =
    `${application} would start with the data of existing volumes, which would not expire with it; ` +
    `give the copy another name, or delete them with: ${commands}`;
  return err(createRejection(409, refusal));
}
