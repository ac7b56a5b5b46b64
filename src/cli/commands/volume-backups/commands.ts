// `tepui volume backup`, `backups` and `restore`.

import { type Command, InvalidArgumentError, Option } from "commander";
import type { VolumeBackupStatus } from "../../../contract/backups/views.ts";
import { qualifyScopedName } from "../../../host/definitions/namespace-scope.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { CONSISTENCIES, type Consistency, type Retention } from "../../../kernel/volumes/backup-policy.ts";
import { sendChange } from "../../client/volume-backups.ts";
import { requireDriver } from "../../client/volume-drivers.ts";
import { parseVolumeDriver } from "../../flags/container-flags.ts";
import { parseWallTime } from "../../flags/log-position.ts";
import { yesSetting } from "../../output/confirm.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import {
  fetchListing,
  NAME_HELP,
  normalize,
  type VolumeFlags,
  volumeQuery,
} from "../cluster/volume-names.ts";
import { runBackups } from "./list.ts";
import { parseDuration, parseInterval, parseRetention } from "./policy.ts";
import { printBackupAge, warnOfOldTask } from "./restore-notices.ts";
import { awaitStatus, printPolicy, warnOfDrop, warnOfPause } from "./status.ts";

interface BackupFlags extends VolumeFlags {
  readonly every?: number;
  readonly keep?: Retention;
  readonly consistency?: Consistency;
  readonly command?: string;
  readonly maxPause?: number;
  readonly now?: true;
  readonly cancel?: true;
  readonly acceptSize?: true;
  readonly detach?: true;
}

interface RestoreFlags extends VolumeFlags {
  readonly at?: number;
  readonly id?: string;
  readonly from?: string;
  readonly replace?: true;
  readonly skipCheck?: true;
  readonly cancel?: true;
  readonly detach?: true;
}

const POLICY_FLAGS = ["every", "keep", "consistency", "command", "maxPause", "now"];

/** Returns the commands, which still need `--owner` and their settings. */
export function addBackupCommands(parent: Command): readonly Command[] {
  return [addBackup(parent), addBackups(parent), addRestore(parent)];
}

function addBackup(parent: Command): Command {
  return parent
    .command("backup")
    .description(
      "back up a volume now; with --every or --keep, or with the next three options for a volume that has a schedule, only change its settings",
    )
    .argument("<name>", NAME_HELP)
    .option(
      "--every <interval>",
      "back up on a schedule, such as 1h or 1d; never says that the volume needs none",
      parseInterval,
    )
    .option("--keep <rules>", "the retention (default: last=24,daily=7,weekly=4)", parseRetention)
    .addOption(
      new Option(
        "--consistency <method>",
        "auto is a snapshot on Ceph or Btrfs, and otherwise a pause (default: auto)",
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
    .addOption(new Option("--cancel", "cancel the backup that runs or waits").conflicts(POLICY_FLAGS))
    .addOption(
      new Option("--accept-size", "dismiss the problem of a sharp drop in size").conflicts([
        ...POLICY_FLAGS,
        "cancel",
      ]),
    )
    .action((name: string, flags: BackupFlags) =>
      ((flags.cancel ?? flags.acceptSize) ? dismiss : backUp)(name, flags),
    );
}

function addBackups(parent: Command): Command {
  return parent
    .command("backups")
    .description("list, verify or delete the backups in the repository, also those of removed volumes")
    .argument("[name]", NAME_HELP)
    .option("--foreign", "for admins: include the backups of other clusters and of deleted namespaces")
    .addOption(
      new Option("--rm <id...>", "delete these backups of the volume, or `all` after asking").conflicts(
        "foreign",
      ),
    )
    .option(yesSetting.flags, yesSetting.description)
    .addOption(
      new Option("--verify [id]", "restore the newest backup, or this one, into scratch space").conflicts([
        "foreign",
        "rm",
      ]),
    )
    .option("--cancel", "with --verify: cancel the verification, or dismiss its failure")
    .action(runBackups);
}

function addRestore(parent: Command): Command {
  return parent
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
      "ID, name or hostname (default: the volume's agent, or another that can run its tasks)",
    )
    .option("--driver <driver>", "rbd restores onto Ceph (default: the volume's driver)", parseVolumeDriver)
    .option("--replace", "delete the volume's present data once the restore has succeeded")
    .option("--skip-check", "with --agent: restore although the data or its tasks may not fit there")
    .option("--cancel", "cancel the running restore")
    .option("--detach", "do not wait for the restore")
    .action(restoreVolume);
}

/** A time without milliseconds includes its whole second, so that a time from the list selects that backup. */
function parseTime(text: string): number {
  const ms = parseWallTime(text);
  if (ms !== null) return Math.floor(ms / 1_000) * 1_000 + 999;
  throw new InvalidArgumentError('It must be a time such as 14:30, 2026-03-01T14:30:00Z or "2h ago".');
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
  const query = await volumeQuery(name, flags);
  const send = (now: boolean) =>
    sendChange(flags, "POST /tepui/v1/volume-backups", { query, body: { policy, now } });
  let now = flags.now ?? !changes;
  let status = await send(now);
  // The command has said how to back up, and no schedule would do it.
  if (!now && every === undefined && keep === undefined && status.policy?.intervalMs == null) {
    now = true;
    status = await send(now);
  }
  const waits = now && !flags.detach;
  if (flags.json !== true && (now || status.policy?.intervalMs != null)) warnOfPause(status);
  if (waits) status = await awaitStatus(flags, query, "backup", ({ isRequested }) => !isRequested);
  if (waits && status.failure !== null)
    throw new Error(`the backup of ${status.name} failed: ${status.failure.error}`);
  if (flags.json === true) return printJson(status);
  if (changes) printPolicy(status);
  if (now)
    print(waits ? `Backed up volume ${status.name} as ${status.newest?.backupId}.` : "Requested a backup.");
  warnOfDrop(status);
}

async function dismiss(name: string, flags: BackupFlags): Promise<void> {
  const { cancel, acceptSize } = flags;
  const input = { query: await volumeQuery(name, flags), body: { cancel, acceptSize } };
  const status = await sendChange(flags, "POST /tepui/v1/volume-backups", input);
  if (flags.json === true) return printJson(status);
  if (acceptSize) return print(`Accepted the size of volume ${status.name}.`);
  const isScheduled = status.policy?.intervalMs != null;
  print(`Canceled the backup.${isScheduled ? " The schedule tries again within five minutes." : ""}`);
}

async function restoreVolume(name: string, flags: RestoreFlags): Promise<void> {
  const { at, id, agent, driver, replace, skipCheck, cancel, detach, json } = flags;
  if (driver !== undefined) await checkDriver(normalize(name), flags);
  const query = await volumeQuery(name, flags);
  const from = flags.from && normalize(qualifyScopedName(flags.from, flags));
  const body = { at, id, from, agent, driver, replace, skipCheck };
  const started = await (cancel
    ? sendChange(flags, "DELETE /tepui/v1/volume-restores", { query })
    : sendChange(flags, "POST /tepui/v1/volume-restores", { query, body }));
  const { chosenBackup, restore } = started;
  if (json !== true)
    print(
      cancel
        ? "Canceled the restore."
        : `Restoring volume ${started.name} from backup ${restore?.backupId} on ${restore && shownName(restore)}.`,
    );
  if (json !== true) printBackupAge(started);
  warnOfOldTask(started);
  if (id === undefined && !cancel) warnOfDrop(started);
  const status =
    cancel || detach
      ? started
      : await awaitStatus(flags, query, "restore", (each) => each.restore?.phase !== "running");
  const { phase, error } = status.restore ?? {};
  if (phase === "failed" && !cancel) throw new Error(`the restore failed, and changed no data: ${error}`);
  printRestored({ ...status, ...(chosenBackup && { chosenBackup }) }, json === true);
  if (driver === "rbd" && json !== true)
    printNotice(
      "To have a service replaced if its agent fails, add driver: rbd to its mount, or run: tepui service update NAME --volume-driver rbd",
    );
}

async function checkDriver(name: string, flags: RestoreFlags): Promise<void> {
  const listing = await fetchListing(flags);
  requireDriver(name, flags.driver, listing);
  if (flags.driver === "local" && listing.volumes.some((each) => each.name === name && each.driver === "rbd"))
    printNotice(
      `Warning: once ${name} is local, a mount with the driver rbd cannot use it. Remove the driver from its services and jobs, and create its Docker containers again.`,
    );
}

function printRestored(status: VolumeBackupStatus, json: boolean): void {
  const { phase, keptAs = null, differences } = status.restore ?? {};
  const kept = `Its former data is now the volume ${keptAs}.`;
  if (differences != null)
    throw new Error(
      `volume ${status.name} was restored, but ${differences}.${keptAs === null ? "" : ` ${kept}`}`,
    );
  if (json) printJson(status);
  else if (phase === "done") print(`Restored volume ${status.name}.`);
  if (keptAs !== null && !json)
    printNotice(`${kept} If that agent will not return, run: tepui volume rm ${keptAs}`);
}
