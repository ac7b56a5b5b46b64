// `tepui service rollback`. The scheduler chooses the version, and the command names every service that changes.

import type { RolledBackService } from "../../../frameworks/services/api/responses.ts";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import { formatCount } from "../../../kernel/text/format-count.ts";
import { RejectedError } from "../../client/http.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { printNotice } from "../../output/terminal.ts";
import { type FollowFlags, followDeployment, reportDeployment } from "./follow-deployment.ts";
import { serviceNotFound } from "./not-found.ts";
import { undefinedIfNotFound } from "./progress.ts";

interface RollbackFlags extends FollowFlags {
  readonly to?: string;
  readonly deployment?: boolean;
}

export async function rollback(name: string, flags: RollbackFlags): Promise<void> {
  const { to, deployment = false, force = false } = flags;
  // `tepui events` numbers the versions that it has seen, but the scheduler does not.
  if (/^\s*v?\d+\s*$/i.test(to ?? ""))
    throw new RejectedError(
      `--to takes a timestamp, not a number; tepui service show ${name} lists the versions`,
    );
  const client = await createServicesClient(flags);
  const id = absolutePath(name);
  await requireService(client, id);
  const query = new URLSearchParams({
    force: `${force}`,
    deployment: `${deployment}`,
    ...(to !== undefined && { to }),
  });
  const result = await client.send("POST", `/v2/rollbacks${id}?${query}`);
  const lines = (result.services ?? []).map(describe);
  // Standard output then has only the deployment's id.
  if (flags.detach === true && lines.length > 1) for (const line of lines) printNotice(line);
  reportDeployment(result, flags, lines, await followDeployment(client, result, flags));
}

function describe({
  id,
  restoredVersion,
  wasHealthy,
  instances = 0,
  previousInstances,
}: RolledBackService): string {
  if (restoredVersion === undefined) return `${id} is deleted, because the deployment had created it`;
  const count = instances === previousInstances ? "" : `, with ${formatCount(instances, "instance")}`;
  return `${id} is rolled back to ${restoredVersion}${count}${wasHealthy ? "" : "; that version is not recorded as healthy"}`;
}

async function requireService(client: ServicesClient, id: string): Promise<void> {
  for (const path of ["/v2/apps", "/v2/pods"])
    if ((await undefinedIfNotFound(client.get(`${path}${id}`))) !== undefined) return;
  throw await serviceNotFound(client, id);
}
