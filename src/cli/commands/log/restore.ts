// `tepui restore`: creates a new cluster of any size from a backup.
import { Command } from "commander";
import { restoreLog } from "../../../host/log-tools/restore.ts";
import { parseMembers } from "../../flags/member-addresses.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { print } from "../../output/terminal.ts";
import { withDataDirLock } from "./export-import.ts";

const settings: readonly Setting[] = [
  {
    flags: "--data-dir <path>",
    description: "the new master's data directory; must be empty or not exist",
    default: "tepui-master",
  },
  {
    flags: "--member <name=raft,api>",
    description:
      "a member of the new cluster, as for tepui master; repeat for each member, and use the same list on every machine",
    separator: ";",
  },
];

interface RestoreFlags {
  readonly dataDir: string;
  readonly member?: readonly string[];
}

export function restoreCommand(): Command {
  const command = new Command("restore")
    .description("create a new cluster of any size from a backup made by tepui log export")
    .argument("<file>", "the backup file; restore the same file on every master");
  return withSettings(command, settings).action(restore);
}

async function restore(file: string, flags: RestoreFlags, command: Command): Promise<void> {
  const members = parseMembers(flags.member ?? []);
  if (members.length === 0)
    command.error("error: specify every master of the new cluster with --member name=host:port,host:port");
  await withDataDirLock(flags.dataDir, async (signal) => {
    const { index, term, groupId } = await restoreLog(file, flags.dataDir, members, signal);
    const names = members.map(({ id }) => id).join(", ");
    const memberFlags = members.map(
      (member) => `--member ${member.id}=${member.raftAddress},${member.apiAddress}`,
    );
    print([
      `The new cluster starts at entry ${index} of term ${term}. Its masters are ${names} and its id is ${groupId}.`,
      `Start this master with: tepui master --id … ${memberFlags.join(" ")} --data-dir ${flags.dataDir} --store-key …`,
      "Use the original cluster's store key, or secrets cannot be decrypted. Omit --store-key only if the cluster had none.",
      "Start the agents with the addresses of the new masters. They reregister with their existing ids and tasks.",
      "Then start the scheduler for services and jobs with: tepui services --master …",
    ]);
  });
}
