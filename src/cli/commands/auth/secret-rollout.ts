// `tepui secret rollout` and `secret set --restart`: starts the rollout of a secret, and follows it.

import { failedValueText, nameOf, namesOf } from "../../../contract/calls/secret-texts.ts";
import type { SecretRollout } from "../../../contract/calls/secrets.ts";
import { canaryLines } from "../../../frameworks/services/canary-status.ts";
import { conflictQuery } from "../../../host/definitions/service-plan.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { printResult } from "../../output/terminal.ts";
import { followRelease } from "../app/follow.ts";
import { type FollowFlags, followDeployment } from "../service/follow-deployment.ts";
import { fetchOutcomes } from "../service/following/outcomes.ts";

export async function rollOut(name: string, flags: FollowFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const rollout = await client.send("POST", `${secretPath("secret-rollouts", name)}?${conflictQuery(flags)}`);
  const { deployment, releases, refused } = rollout;
  const errors = refused.map((each) => `${nameOf(each)} keeps its value: ${each.message}`);
  const failed = (error: unknown) => void errors.push(errorMessage(error));
  // The failure of one application must not hide the outcomes of the others.
  const paused = await Promise.all([
    deployment && followDeployment(client, deployment, flags).catch(failed),
    ...releases.map((each) => followRelease(client, each, flags).then(({ canaries }) => canaries, failed)),
  ]);
  if (errors.length > refused.length) {
    if (await hasFailed(client, rollout)) errors.push(failedValueText(rollout));
    throw new Error(errors.join("\n"));
  }
  const canaries = paused.flatMap((each) => each ?? []);
  const lines = resultLines(rollout, flags.detach === true || canaries.length > 0);
  printResult(flags, rollout, [...lines, ...canaries.flatMap(canaryLines)]);
  if (errors.length > 0) throw new Error(errors.join("\n"));
}

/** The command can also fail for reasons that say nothing about the value, such as a lost connection. */
async function hasFailed(client: ServicesClient, { deployment, releases }: SecretRollout): Promise<boolean> {
  const sent = [deployment, ...releases.map((each) => each.deployment)].flatMap((each) => each ?? []);
  const outcomes = await Promise.all(sent.map((each) => fetchOutcomes(client, each).catch(() => [])));
  return outcomes.flat().some(({ status }) => ["failing", "failed", "rolled-back"].includes(status));
}

function resultLines(
  { name, version, updated, refused }: SecretRollout,
  isUnfinished: boolean,
): readonly string[] {
  if (updated.length > 0)
    return [
      `Version ${version} of ${name} is ${isUnfinished ? "being " : ""}rolled out to ${namesOf(updated)}.`,
    ];
  return refused.length > 0 ? [] : [`No service or job that you may view has an older value of ${name}.`];
}

/** Encodes the name as one path segment, so that URL parsers do not resolve `..` in it. */
export function secretPath<Route extends "secrets" | "secret-versions" | "secret-rollouts">(
  route: Route,
  name: string,
) {
  return `/v2/${route}/${encodeURIComponent(`/${name.trim()}`)}` as const;
}
