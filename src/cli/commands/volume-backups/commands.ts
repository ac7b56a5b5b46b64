// `tepui volume backup`, `backups` and `restore`.
import { type Command, InvalidArgumentError, Option } from "commander";
import {
  BACKUP_PATHS,
  type VolumeBackupInfo,
  type VolumeBackupListing,
  type VolumeBackupStatus,
} from "../../../contract/backups/views.ts";
import { CONSISTENCIES, type Consistency, type Retention } from "../../../kernel/volumes/backup-policy.ts";
import { RejectedError } from "../../client/http.ts";
import { pollUntil, readRepository, sendChange } from "../../client/volume-backups.ts";
import { parseLogPosition } from "../../flags/log-position.ts";
import { isInScope, qualifyScopedName } from "../../flags/namespace-scope.ts";
import { table } from "../../output/table.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { NAME_HELP, normalize, OWNER_HELP, type VolumeFlags, volumeQuery } from "../cluster/volume-names.ts";
import { describePolicy, parseDuration, parseInterval, parseRetention } from "./policy.ts";
import { warnOfOldTask } from "./restore-notices.ts";

interface BackupFlags extends VolumeFlags {
  readonly every?: number;
  readonly keep?: Retention;
  readonly consistency?: Consistency;
  readonly command?: string;
  readonly maxPause?: number;
  readonly now?: true;
  readonly detach?: true;
}

interface RestoreFlags extends VolumeFlags {
  readonly at?: number;
  readonly id?: string;
  readonly from?: string;
  readonly replace?: true;
  readonly cancel?: true;
  readonly detach?: true;
}

/** Returns the commands, which still need their settings. */
export function addBackupCommands(parent: Command): readonly Command[] {
  const backup = parent
    .command("backup")
    .description(
      "back up a volume now, or with any of the first five options, change how and when it is backed up",
    )
    .argument("<name>", NAME_HELP)
    .option(
      "--every <interval>",
      "back up on a schedule, such as 1h or 1d; never ends the schedule",
      parseInterval,
    )
    .option("--keep <rules>", "the retention (default: last=24,daily=7,weekly=4)", parseRetention)
    .addOption(
      new Option(
        "--consistency <method>",
        "auto is a snapshot on Btrfs, and otherwise a pause (default: auto)",
      ).choices(CONSISTENCIES),
    )
    .option(
      "--command <command>",
      'a shell command to run in the volume\'s task before each backup; "" for none',
    )
    .option(
      "--max-pause <duration>",
      "resume the tasks and fail the backup after this time (default: 60s)",
      parseDuration,
    )
    .option("--now", "after changing the options, also back up now")
    .option("--detach", "do not wait for the backup")
    .action(backUp);
  const backups = parent
    .command("backups")
    .description("list or delete the backups in the repository, also those of removed volumes")
    .argument("[name]", NAME_HELP)
    .option("--foreign", "for admins: include the backups of other clusters and of deleted namespaces")
    .addOption(
      new Option("--rm <id...>", "delete these backups of the volume, or `all`").conflicts("foreign"),
    )
    .action((name: string | undefined, flags: VolumeFlags & { readonly rm?: readonly string[] }) =>
      flags.rm === undefined ? list(name, flags) : remove(name, flags.rm, flags),
    );
  const restore = parent
    .command("restore")
    .description("restore a volume from a backup; if its agent is gone, on another agent")
    .argument("<name>", NAME_HELP)
    .option(
      "--at <time>",
      'the last backup up to this time, such as 14:30, 2026-03-01 or "2h ago" (default: now)',
      parseTime,
    )
    .addOption(new Option("--id <id>", "the backup with this ID").conflicts("at"))
    .option("--from <name>", "restore a backup of this other volume")
    .option(
      "--agent <agent>",
      "ID or hostname (default: the volume's agent, or the one with the most free disk space)",
    )
    .option("--replace", "delete the volume's present data once the restore has succeeded")
    .option("--cancel", "cancel the running restore")
    .option("--detach", "do not wait for the restore")
    .action(restoreVolume);
  return [backup, backups, restore].map((command) => command.option("--owner <principal>", OWNER_HELP));
}

/** A time without milliseconds includes its whole second, so that a time from the list selects that backup. */
function parseTime(text: string): number {
  const position = /^\s*\d{1,12}\s*$/.test(text) ? undefined : tryPosition(text);
  if (position?.kind === "time") return Math.floor(position.ms / 1_000) * 1_000 + 999;
  throw new InvalidArgumentError('It must be a time such as 14:30, 2026-03-01T14:30:00Z or "2h ago".');
}

function tryPosition(text: string) {
  try {
    return parseLogPosition(text);
  } catch {
    return undefined;
  }
}

async function backUp(name: string, flags: BackupFlags): Promise<void> {
  const { every, keep, consistency, command, maxPause: pauseMsMax } = flags;
  const intervalMs = every === 0 ? null : every;
  const policy = {
    intervalMs,
    keep,
    consistency,
    command: command?.trim() === "" ? null : command,
    pauseMsMax,
  };
  const changes = Object.values(policy).some((value) => value !== undefined);
  const now = flags.now ?? !changes;
  const query = await volumeQuery(name, flags);
  let status = await sendChange<VolumeBackupStatus>(flags, "POST", `${BACKUP_PATHS.backups}?${query}`, {
    policy,
    now,
  });
  const waits = now && !flags.detach;
  if (waits) status = await awaitStatus(flags, query, ({ isRequested }) => !isRequested);
  if (waits && status.failure !== null)
    throw new Error(`the backup of ${status.name} failed: ${status.failure.error}`);
  if (flags.json === true) return printJson(status);
  if (changes) printPolicy(status);
  if (now)
    print(waits ? `Backed up volume ${status.name} as ${status.newest?.backupId}.` : "Requested a backup.");
}

function awaitStatus(
  flags: VolumeFlags,
  query: URLSearchParams,
  isDone: (status: VolumeBackupStatus) => boolean,
) {
  return pollUntil(flags, `${BACKUP_PATHS.backups}/status?${query}`, isDone);
}

function printPolicy({ name, policy }: VolumeBackupStatus): void {
  if (policy !== null) print(`Volume ${name} is backed up ${describePolicy(policy)}.`);
}

async function list(
  name: string | undefined,
  flags: VolumeFlags & { readonly foreign?: true },
): Promise<void> {
  const query = name === undefined ? new URLSearchParams() : await volumeQuery(name, flags);
  if (flags.foreign) query.set("foreign", "true");
  const listing = await readRepository<VolumeBackupListing>(flags, `${BACKUP_PATHS.backups}?${query}`);
  const backups = listing.backups.filter((each) => name !== undefined || isInScope(each.name, flags));
  if (flags.json === true) return printJson(backups);
  if (name === undefined) return printBackups(backups);
  const status = await awaitStatus(flags, query, () => true).catch((error: unknown) => {
    // A removed volume may have backups. A name with neither is a typo, which must not look like lost backups.
    if (!(error instanceof RejectedError) || (backups.length === 0 && flags.foreign !== true)) throw error;
  });
  printBackups(backups);
  if (status !== undefined) printPolicy(status);
  if (status?.failure)
    printNotice(`The last backup failed at ${formatTime(status.failure.at)}: ${status.failure.error}`);
}

function printBackups(backups: VolumeBackupListing["backups"]): void {
  const columns = ["ID", "TIME", "VOLUME", "OWNER", "CONSISTENCY"];
  print(backups.length === 0 ? "No backups." : table(columns, backups.map(toRow)));
}

async function remove(name: string | undefined, ids: readonly string[], flags: VolumeFlags): Promise<void> {
  if (name === undefined) throw new Error("name the volume first: tepui volume backups NAME --rm ID");
  const query = await volumeQuery(name, flags);
  query.set("ids", ids.join());
  const { backups } = await sendChange<VolumeBackupListing>(
    flags,
    "DELETE",
    `${BACKUP_PATHS.backups}?${query}`,
  );
  if (flags.json === true) printJson(backups);
  else print(backups.length === 0 ? "No backups." : backups.map(({ id }) => `Deleted backup ${id}.`));
}

function toRow({ id, at, name, owner, consistency, isForeign }: VolumeBackupInfo): readonly string[] {
  return [id, formatTime(at), name, isForeign ? `${owner} (foreign)` : owner, consistency];
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, "");
}

async function restoreVolume(name: string, flags: RestoreFlags): Promise<void> {
  const { at, id, agent, replace, cancel, detach, json } = flags;
  const query = await volumeQuery(name, flags);
  const from = flags.from && normalize(qualifyScopedName(flags.from, flags));
  const path = `${BACKUP_PATHS.restores}?${query}`;
  const started = await (cancel
    ? sendChange<VolumeBackupStatus>(flags, "DELETE", path)
    : sendChange<VolumeBackupStatus>(flags, "POST", path, { at, id, from, agent, replace }));
  const { backupId, hostname } = started.restore ?? {};
  if (json !== true)
    print(
      cancel
        ? "Canceled the restore."
        : `Restoring volume ${started.name} from backup ${backupId} on ${hostname}.`,
    );
  warnOfOldTask(started);
  const status =
    cancel || detach ? started : await awaitStatus(flags, query, (each) => each.restore?.phase !== "running");
  const { phase, error, keptAs = null } = status.restore ?? {};
  if (phase === "failed" && !cancel) throw new Error(`the restore failed, and changed no data: ${error}`);
  if (json === true) return printJson(status);
  if (phase === "done") print(`Restored volume ${status.name}.`);
  if (keptAs !== null)
    printNotice(
      `Its former data is now the volume ${keptAs}. If that agent will not return, run: tepui volume rm ${keptAs}`,
    );
}
