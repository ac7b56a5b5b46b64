// `tepui app rollback`. The server chooses the release. The command names it and its changes before anything changes.
import type { ReleaseResponse } from "../../../contract/calls/releases.ts";
import { previewLines } from "../../../host/definitions/preview.ts";
import { sendRollback } from "../../../host/definitions/releases.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { createServicesClient } from "../../client/services.ts";
import { print, printResult } from "../../output/terminal.ts";
import type { FollowFlags } from "../service/follow-deployment.ts";
import { followRelease, followServices, releaseLine } from "./follow.ts";

interface RollbackFlags extends FollowFlags {
  readonly to?: number;
  readonly dryRun?: boolean;
}

export async function rollback(id: string, flags: RollbackFlags): Promise<void> {
  const { to, force } = flags;
  const client = await createServicesClient(flags);
  const plan = await sendRollback(client, id, { to, force, dryRun: true });
  const target =
    plan.restores === undefined ? "what ran before its unfinished release" : `release ${plan.restores}`;
  const lines = [`${id} will return to ${target}`, ...changeLines(plan)];
  if (flags.dryRun === true) return printResult(flags, plan, lines);
  if (flags.json !== true) print(lines);
  // With the number, a release that finishes in between cannot change the target.
  const response = await sendRollback(client, id, { to: plan.restores, force });
  let { release } = response;
  // The rollback of an unfinished release ends that release, and starts no other.
  if (release?.status === "rolled-back") await followServices(client, release, flags);
  else if (release !== undefined) ({ release } = await followRelease(client, release, flags));
  printResult(flags, { ...response, release }, release ? releaseLine(release) : []);
}

export function changeLines({ changes }: ReleaseResponse): readonly string[] {
  const named = changes.map((change) => ({
    ...change,
    id: change.part === "job" ? jobName(change.id) : change.id,
    summary: `a ${change.part}`,
  }));
  return previewLines({ changes: named, ignored: [] });
}
