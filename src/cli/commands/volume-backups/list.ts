// `tepui volume backups`: lists, verifies and deletes the backups in the repository.

import type { VolumeBackupInfo, VolumeBackupListing } from "../../../contract/backups/views.ts";
import { damagedSnapshotsText, formatSize } from "../../../kernel/volumes/backup-texts.ts";
import { RejectedError } from "../../client/http.ts";
import { readRepository, sendChange } from "../../client/volume-backups.ts";
import { isInScope } from "../../flags/namespace-scope.ts";
import { confirmDeletion } from "../../output/confirm.ts";
import { printList } from "../../output/table.ts";
import { print, printJson, printNotice, printResult } from "../../output/terminal.ts";
import { type VolumeFlags, type VolumeQuery, volumeQuery } from "../cluster/volume-names.ts";
import { awaitStatus, formatSeconds, formatTime, printHealth, printPolicy } from "./status.ts";

interface ListFlags extends VolumeFlags {
  readonly foreign?: true;
  readonly rm?: readonly string[];
  readonly verify?: string | true;
  readonly cancel?: true;
  readonly yes?: true;
}

export async function runBackups(name: string | undefined, flags: ListFlags): Promise<void> {
  if (flags.cancel && flags.verify === undefined)
    throw new Error("--cancel needs --verify. To cancel a backup, run: tepui volume backup NAME --cancel");
  if (flags.rm === undefined && flags.verify === undefined) return await list(name, flags);
  if (name === undefined)
    throw new Error(`name the volume first: tepui volume backups NAME ${flags.rm ? "--rm ID" : "--verify"}`);
  const query = await volumeQuery(name, flags);
  await (flags.rm === undefined ? verify(query, flags) : remove(query, flags.rm, flags));
}

async function list(name: string | undefined, flags: ListFlags): Promise<void> {
  const volume = name === undefined ? undefined : await volumeQuery(name, flags);
  const query = { ...volume, foreign: flags.foreign };
  const listing = await readRepository(flags, "GET /tepui/v1/volume-backups", { query });
  const isShown = (each: VolumeBackupInfo) => name !== undefined || isInScope(each.name, flags);
  const backups = listing.backups.filter(isShown);
  const damaged = listing.damaged?.filter(isShown) ?? [];
  if (damaged.length > 0)
    printNotice(`These backups need damaged data, and are not listed: ${damaged.map(describe).join(", ")}`);
  if (listing.unreadableIds?.length)
    printNotice(`The list may be incomplete, because ${damagedSnapshotsText(listing.unreadableIds)}.`);
  if (flags.json === true || volume === undefined) return printBackups(backups, flags);
  const status = await awaitStatus(flags, volume, "backup", () => true).catch((error: unknown) => {
    // A removed volume may have backups. A name with neither is a typo, which must not look like lost backups.
    const isKnown = backups.length + damaged.length > 0 || flags.foreign === true;
    if (!(error instanceof RejectedError) || !isKnown) throw error;
  });
  printBackups(backups, flags);
  if (status === undefined) return;
  printPolicy(status);
  printHealth(status);
}

function describe({ id, name, at }: VolumeBackupInfo): string {
  return `${id} (${name}, ${formatTime(at)})`;
}

function printBackups(backups: VolumeBackupListing["backups"], flags: ListFlags): void {
  printList(flags, backups, "No backups.", {
    ID: ({ id }) => id,
    TIME: ({ at }) => formatTime(at),
    VOLUME: ({ name }) => name,
    OWNER: ({ owner, isForeign }) => (isForeign ? `${owner} (foreign)` : owner),
    SIZE: ({ bytes }) => (bytes === undefined ? "-" : formatSize(bytes)),
    PAUSE: ({ pausedMs }) => (pausedMs ? formatSeconds(pausedMs) : "-"),
    CONSISTENCY: ({ consistency }) => consistency,
  });
}

async function remove(query: VolumeQuery, ids: readonly string[], flags: ListFlags): Promise<void> {
  if (/\ball\b/i.test(ids.join())) await confirmDeletion([`all backups of volume ${query.name}`], flags);
  const input = { query: { ...query, ids: ids.join() } };
  const { backups } = await sendChange(flags, "DELETE /tepui/v1/volume-backups", input);
  if (flags.json === true) printJson(backups);
  else print(backups.length === 0 ? "No backups." : backups.map(({ id }) => `Deleted backup ${id}.`));
}

async function verify(query: VolumeQuery, flags: ListFlags): Promise<void> {
  if (flags.cancel) {
    const status = await sendChange(flags, "DELETE /tepui/v1/volume-verifications", { query });
    return printResult(flags, status, "Canceled the verification.");
  }
  const body = { id: flags.verify === true ? undefined : flags.verify };
  const started = await sendChange(flags, "POST /tepui/v1/volume-verifications", { query, body });
  const { backupId } = started.verification ?? {};
  const status = await awaitStatus(
    flags,
    query,
    "verification",
    ({ verification }) => verification?.result !== null,
  );
  const { verification } = status;
  if (verification?.backupId !== backupId || !verification?.result)
    throw new Error("the verification was canceled");
  const { error } = verification.result;
  if (error !== null)
    throw new Error(`backup ${backupId} of ${status.name} failed its verification: ${error}`);
  printResult(flags, status, `Verified backup ${backupId} of volume ${status.name}: it restores whole.`);
}
