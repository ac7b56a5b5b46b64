// `tepui volume ceph`: shows, sets and removes the Ceph pool that holds the volumes with the driver `rbd`.

import { readFile } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { type Command, Option } from "commander";
import type { CephInfo } from "../../../contract/named-volumes.ts";
import { formatCount } from "../../../kernel/text/format-count.ts";
import { outdatedMountsText, poolSpaceText } from "../../../kernel/volumes/rbd.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { sendChange } from "../../client/volume-backups.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { describeOrphans, ORPHANS_ADVICE } from "../../output/ceph-orphans.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";

interface CephFlags extends OperatorFlags {
  readonly namespaceLimit?: string;
  readonly pool?: string;
  readonly cephUser?: string;
  readonly keyFile?: string;
  readonly encrypt?: boolean;
  readonly remove?: true;
}

export function addCephCommand(parent: Command): void {
  const command = parent
    .command("ceph")
    .description("show or set the Ceph pool for volumes with the driver rbd")
    .argument("[monitors]", "the addresses of Ceph's monitors, separated by commas")
    .option("--pool <pool>", "an existing RBD pool")
    .option(
      "--namespace-limit <size>",
      "the total size of each namespace's volumes, or none (default for a new pool: 100G)",
    )
    .option("--ceph-user <name>", "a Ceph user with the profile rbd on the monitors and the pool")
    .option("--key-file <path>", "that user's key or keyring; - for standard input")
    .option("--encrypt", "encrypt all connections to Ceph; stays set until --no-encrypt")
    .option("--no-encrypt", "stop encrypting them")
    .addOption(
      new Option("--remove", "forget the pool and its key; fails while it has volumes").conflicts([
        "namespaceLimit",
        "pool",
        "cephUser",
        "keyFile",
        "encrypt",
      ]),
    )
    .action(run);
  withSettings(command, operatorSettings);
}

async function run(monitors: string | undefined, flags: CephFlags): Promise<void> {
  const info = await send(monitors, flags);
  if (flags.json === true) return printJson(info);
  const { config, volumes, pendingDeletions, orphans, space = "available", outdatedMounts = [] } = info;
  if (config === null) return print("Ceph is not configured.");
  print(
    `Ceph pool ${config.pool} at ${config.monitors.join(",")}, user ${config.user}${config.isEncrypted ? ", encrypted" : ""}: ${formatCount(volumes, "volume")}.`,
  );
  print(
    `Limit for each namespace without a disk quota: ${info.namespaceMb == null ? "none" : `${info.namespaceMb} MB`}.`,
  );
  if (space !== "available") printNotice(`Warning: ${poolSpaceText(config.pool, space)}.`);
  if (outdatedMounts.length > 0) printNotice(`Warning: ${outdatedMountsText(outdatedMounts.join(", "))}.`);
  for (const { image, problem } of pendingDeletions)
    printNotice(`The image ${image} of a removed volume is not deleted yet${problem ? `: ${problem}` : "."}`);
  if (orphans && "error" in orphans) printNotice(`Cannot search for orphaned images. ${orphans.error}`);
  const warnings = describeOrphans(info).map((line) => `Warning: ${line}`);
  if (warnings.length > 0) printNotice([...warnings, ORPHANS_ADVICE].join("\n"));
}

async function send(list: string | undefined, flags: CephFlags): Promise<CephInfo> {
  const { pool, cephUser, keyFile, encrypt, namespaceLimit, remove } = flags;
  if ((list ?? pool ?? cephUser ?? keyFile ?? encrypt) === undefined) {
    if (namespaceLimit !== undefined)
      return await sendChange(flags, "PUT /tepui/v1/ceph", { body: { namespaceLimit } });
    return await (remove
      ? sendChange(flags, "DELETE /tepui/v1/ceph")
      : callLeader(clusterTarget(flags), "GET /tepui/v1/ceph", { query: { orphans: true } }));
  }
  if (remove) throw new Error("--remove takes no monitors");
  if (list === undefined || pool === undefined || cephUser === undefined || keyFile === undefined)
    throw new Error("to set the pool, pass the monitors, --pool, --ceph-user and --key-file together");
  const user = cephUser.trim().replace(/^client\./, "");
  const key = keyIn(await (keyFile === "-" ? text(process.stdin) : readFile(keyFile, "utf8")), user);
  // `mon_host` in ceph.conf puts each monitor's versioned addresses in brackets, and may end them with `/0`.
  const monitors =
    list
      .replace(/\[(v[12]:\S*?\d)\](?!:)/g, "$1")
      .replaceAll("/0", "")
      .match(/[^\s,;]+/g) ?? [];
  const body = { monitors, pool, user, key, namespaceLimit, isEncrypted: encrypt };
  return await sendChange(flags, "PUT /tepui/v1/ceph", { body });
}

/** @param file the output of `ceph auth get-key`, or a keyring, which may have other users too */
function keyIn(file: string, user: string): string {
  if (!file.includes("[")) return file.trim();
  const section = file.split(/^\s*\[/m).find((each) => each.startsWith(`client.${user}]`));
  const key = /^\s*key\s*=\s*"?([^\s"]+)/m.exec(section ?? "")?.[1];
  if (key === undefined) throw new Error(`the keyring has no key of client.${user}`);
  return key;
}
