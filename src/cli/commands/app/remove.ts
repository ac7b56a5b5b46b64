// `tepui app rm`. The cluster carries the removal out, and the command waits until the application is gone.
import { setTimeout as sleep } from "node:timers/promises";
import { fetchApplication, sendRemoval } from "../../../host/definitions/releases.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { confirmDeletion } from "../../output/confirm.ts";
import { printNotice, printResult } from "../../output/terminal.ts";
import type { FollowFlags } from "../service/follow-deployment.ts";
import { POLL_MS } from "../service/following/follower.ts";
import { undefinedIfNotFound } from "../service/progress.ts";
import { changeLines } from "./rollback.ts";

interface RemoveFlags extends FollowFlags {
  readonly volumes?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export async function remove(id: string, flags: RemoveFlags): Promise<void> {
  const { volumes } = flags;
  const client = await createServicesClient(flags);
  const plan = await sendRemoval(client, id, { volumes: true, dryRun: true });
  const names = plan.volumes ?? [];
  const deleted = volumes === true ? names.map((name) => `volume ${name}`) : [];
  if (flags.dryRun === true) {
    const lines = [...changeLines(plan), ...deleted.map((each) => `- ${each} will be deleted`)];
    return printResult(flags, { ...plan, volumes: volumes === true ? names : [] }, lines);
  }
  // A pipeline that removes a preview has asked for its volumes by the flag.
  if (deleted.length > 0 && process.stdin.isTTY) await confirmDeletion(deleted, flags);
  const response = await sendRemoval(client, id, { volumes });
  if (flags.detach === true) return printResult(flags, response, `${id} is being removed`);
  await waitUntilGone(client, id);
  for (const name of volumes === true ? [] : names)
    printNotice(`retained named volume ${name}; to delete it and its data, run: tepui volume rm ${name}`);
  const lines = [`${id} is removed`, ...(response.volumes ?? []).map((name) => `volume ${name} is deleted`)];
  printResult(flags, response, lines);
}

async function waitUntilGone(client: ServicesClient, id: string): Promise<void> {
  for (let printed: string | undefined; ; await sleep(POLL_MS)) {
    const [latest] = (await undefinedIfNotFound(fetchApplication(client, id)))?.releases ?? [];
    // Any other release belongs to a new application of the same name.
    if (latest?.kind !== "removal") return;
    if (latest.reason !== undefined && latest.reason !== printed) printNotice(`waiting: ${latest.reason}`);
    printed = latest.reason;
  }
}
