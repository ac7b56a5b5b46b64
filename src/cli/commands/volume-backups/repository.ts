// `tepui volume repository`: shows, sets, checks, prunes and removes the cluster's backup repository.
import { readFile } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { type Command, Option } from "commander";
import type { BackupRepositoryInfo } from "../../../contract/backups/views.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { pollUntil, readRepository, sendChange } from "../../client/volume-backups.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { formatTime } from "./status.ts";

const SET_NOTICES = [
  "Volumes on Ceph or Btrfs get an hourly schedule. A backup of another volume may pause its tasks, so schedule it with: tepui volume backup NAME --every 1h",
  "Keep the password outside the cluster: without it, nobody can read the backups.",
];

interface RepositoryFlags extends OperatorFlags {
  readonly repositoryPasswordFile?: string;
  readonly includeMasters?: boolean;
  readonly prune?: true;
  readonly check?: true;
  readonly remove?: true;
}

export function addRepositoryCommand(parent: Command): void {
  const setting = ["repositoryPasswordFile", "includeMasters"];
  const command = parent
    .command("repository")
    .description("show or set the restic repository for the backups of volumes")
    .argument(
      "[location]",
      "a directory that all agents share, or s3:https://HOST/BUCKET/PREFIX with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY set",
    )
    .option(
      "--repository-password-file <path>",
      "the password that encrypts the backups; - for standard input",
    )
    .option(
      "--include-masters",
      "the masters upload their own scheduled backups too; S3 only (default: on for S3)",
    )
    .option("--no-include-masters", "say that the repository needs no backups of the masters")
    .addOption(new Option("--prune", "delete the backups that no retention keeps, now").conflicts(setting))
    .addOption(new Option("--check", "read all data, to find damage").conflicts([...setting, "prune"]))
    .addOption(
      new Option("--remove", "stop using the repository; deletes no backup").conflicts([
        ...setting,
        "prune",
        "check",
      ]),
    )
    .action(run);
  withSettings(command, operatorSettings);
}

async function run(location: string | undefined, flags: RepositoryFlags): Promise<void> {
  if (location !== undefined && (flags.prune ?? flags.check ?? flags.remove))
    throw new Error("--prune, --check and --remove take no location");
  if (location === undefined && (flags.repositoryPasswordFile ?? flags.includeMasters) !== undefined)
    throw new Error("name the repository's location too");
  const info = await (location === undefined ? act(flags) : set(location, flags));
  if (flags.json === true) return printJson(info);
  if (info.location === null) return print("No backup repository.");
  print(`Backups of volumes${info.hasMasters ? " and masters" : ""} go to ${info.location}.`);
  if (info.activity != null) print(`Now ${info.activity}.`);
  if (info.damage) printNotice(`Warning: ${damageText(info.damage.error)}`);
  else if (info.check?.error === null)
    print(`The last check, at ${formatTime(info.check.at)}, found no damage.`);
  if (info.check?.error != null) printNotice(`The last check failed: ${info.check.error}`);
  if (info.pruneError !== null) printNotice(`The last prune failed: ${info.pruneError}`);
  if (location !== undefined) for (const notice of SET_NOTICES) printNotice(notice);
}

async function act(flags: RepositoryFlags): Promise<BackupRepositoryInfo> {
  if (flags.remove) return await sendChange(flags, "DELETE /tepui/v1/backup-repository");
  if (flags.check) return await check(flags);
  if (!flags.prune) return await readRepository(flags, "GET /tepui/v1/backup-repository");
  const info = await perform(flags, "POST /tepui/v1/backup-prune", (each) => !each.isPruneRequested);
  if (info.pruneError !== null) throw new Error(`the prune failed: ${info.pruneError}`);
  return info;
}

async function check(flags: RepositoryFlags): Promise<BackupRepositoryInfo> {
  const info = await perform(flags, "POST /tepui/v1/backup-check", (each) => each.isCheckRequested !== true);
  if (info.check?.error != null) throw new Error(`the check failed: ${info.check.error}`);
  if (info.damage) throw new Error(damageText(info.damage.error));
  return info;
}

async function perform(
  flags: RepositoryFlags,
  route: "POST /tepui/v1/backup-prune" | "POST /tepui/v1/backup-check",
  isDone: (info: BackupRepositoryInfo) => boolean,
): Promise<BackupRepositoryInfo> {
  await sendChange(flags, route);
  const fetch = () => callLeader(clusterTarget(flags), "GET /tepui/v1/backup-repository");
  return await pollUntil(fetch, isDone, ({ activity }) => activity);
}

function damageText(error: string): string {
  return [
    `the repository is damaged: ${error}`,
    "`tepui volume backups` names the affected backups, and no retention applies. Either set another location,",
    "or delete those backups with --rm, and run `tepui volume repository` with --prune and then with --check.",
  ].join("\n");
}

async function set(location: string, flags: RepositoryFlags): Promise<BackupRepositoryInfo> {
  const { repositoryPasswordFile: file, includeMasters } = flags;
  if (file === undefined)
    throw new Error("--repository-password-file is required: the backups are encrypted with it");
  // restic's --password-file also ignores a byte order mark and surrounding white space.
  const password = (await (file === "-" ? text(process.stdin) : readFile(file, "utf8"))).trim();
  const [accessKeyId, secretAccessKey, region] = ["ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "DEFAULT_REGION"].map(
    (name) => process.env[`AWS_${name}`]?.trim(),
  );
  const s3 = location.trim().startsWith("/") ? {} : { accessKeyId, secretAccessKey, region };
  const body = { location, password, ...s3, hasMasters: includeMasters };
  return await sendChange(flags, "PUT /tepui/v1/backup-repository", { body });
}
