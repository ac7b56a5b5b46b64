// `tepui recover`: turns one surviving master into a new cluster after the quorum is permanently lost.

import { Command } from "commander";
import { EXIT } from "../../../host/exit-codes.ts";
import { lockDir } from "../../../host/lock/dir-lock.ts";
import { type Candidate, describeRecoveryLoss } from "../../../host/log-tools/compare-survivors.ts";
import {
  inspectSurvivor,
  type Recovered,
  recoverAsSoleVoter,
  type Survivor,
} from "../../../host/log-tools/recover.ts";
import { nodeRandom } from "../../../host/node/random.ts";
import { parseMembers } from "../../flags/member-addresses.ts";
import type { FlagsOf, Setting } from "../../flags/settings.ts";
import { confirm } from "../../output/confirm.ts";
import { print } from "../../output/terminal.ts";
import {
  consequences,
  type NewClusterFlags,
  revokesTokens,
  startSteps,
  withNewClusterSettings,
} from "./new-cluster.ts";

const settings = [
  {
    flags: "--data-dir <path>",
    description: "the surviving master's data directory; the master must be stopped",
    default: "tepui-master",
  },
  {
    flags: "--member <name=raft,api>",
    description:
      "the surviving master's id and the host:port of the Raft and API listeners that it will be started with",
    separator: ";",
  },
  {
    flags: "--compare <path>",
    description:
      "another master's data directory, or a copy; recovery is aborted if it has acknowledged writes that this log lacks",
    separator: ";",
  },
  { flags: "--yes", description: "skip the confirmation prompt" },
] as const satisfies readonly Setting[];

type Self = ReturnType<typeof parseMembers>[number];

type RecoverFlags = FlagsOf<typeof settings> & NewClusterFlags;

export function recoverCommand(): Command {
  const command = new Command("recover").description(
    "create a new cluster from one surviving master; a last resort when a majority of masters is permanently lost",
  );
  return withNewClusterSettings(command, settings).action(recover);
}

async function recover(flags: RecoverFlags, command: Command): Promise<void> {
  // A master's settings file lists all members, and names its own.
  const isFromFile = command.getOptionValueSource("member") === "config" && flags.id !== undefined;
  const [self, ...others] = parseMembers(flags.member ?? []).filter(
    ({ id }) => !isFromFile || id === flags.id,
  );
  if (self === undefined || others.length > 0)
    command.error(
      "error: specify exactly one member, the surviving master, with --member name=host:port,host:port",
    );
  const isRevoking = revokesTokens(command);
  const lock = await lockDir(flags.dataDir);
  try {
    const survivor = await inspectSurvivor(flags.dataDir);
    print([...describeRecovery(survivor, self), ...consequences(flags, "the log's last entry")]);
    checkMember(survivor, self);
    await compare({ dataDirectory: flags.dataDir, log: survivor }, flags.compare ?? []);
    if (flags.yes !== true && !(await confirm("recover"))) {
      print("Nothing was changed.");
      process.exitCode = EXIT.failed;
      return;
    }
    const { raftAddress, apiAddress } = self;
    const recovered = await recoverAsSoleVoter(
      flags.dataDir,
      self.id,
      { raftAddress, apiAddress },
      nodeRandom(),
      isRevoking,
    );
    print(nextSteps(self, recovered, startSteps(command, [self])));
  } finally {
    await lock.release();
  }
}

/** @throws Error if another directory has acknowledged writes that the chosen one lacks */
async function compare(chosen: Candidate, directories: readonly string[]): Promise<void> {
  if (directories.length === 0) {
    print(
      "This log was not compared with any other. If another master's data directory survives, pass it with --compare: " +
        "the longest log is not always the newest.",
    );
    return;
  }
  const others: Candidate[] = [];
  for (const dataDirectory of directories)
    others.push({ dataDirectory, log: await inspectSurvivor(dataDirectory) });
  const loss = describeRecoveryLoss(chosen, others);
  if (loss !== null) throw new Error(loss);
  print(`This log contains every acknowledged write in ${directories.join(" and ")}.`);
}

function describeRecovery(survivor: Survivor, self: Self): readonly string[] {
  const { lastIndex, lastTerm, committedIndex, frameworks, agents, tasks, damage } = survivor;
  const dropped = droppedMembers(survivor, self);
  return [
    `The log ends with entry ${lastIndex} of term ${lastTerm}.`,
    `At that entry, the cluster has ${frameworks} frameworks, ${agents} agents and ${tasks} active tasks.`,
    `Entries up to ${committedIndex} are known to be committed. Entries from ${committedIndex + 1} on may never have been ` +
      "acknowledged; recovery commits them.",
    `Any entries after ${lastIndex} on the lost members are lost, even if they were acknowledged to frameworks and agents.`,
    dropped === null
      ? "The log records no membership. This master will be the only member."
      : `Members to be removed: ${dropped.length === 0 ? "none" : dropped.join(", ")}. They must never be started again.`,
    ...damage.map((location) => `The log is corrupt and will be truncated at: ${location}.`),
  ];
}

function droppedMembers({ membership }: Survivor, self: Self): readonly string[] | null {
  if (membership === null) return null;
  const { voters, outgoing, learners } = membership;
  return [...new Set([...voters, ...outgoing, ...learners])].filter((id) => id !== self.id);
}

/** @throws Error if the log records a membership that does not include this master */
function checkMember({ membership }: Survivor, { id }: Self): void {
  if (membership === null) return;
  const known = [...membership.voters, ...membership.outgoing, ...membership.learners];
  if (!known.includes(id))
    throw new Error(`${id} is not a member according to this log; the members are ${known.join(", ")}`);
}

function nextSteps({ id }: Self, { index, term, groupId, backup }: Recovered, start: readonly string[]) {
  return [
    `${id} is now the only member, as of entry ${index} of term ${term}. The original log is backed up in ${backup}.`,
    `The new cluster has the id ${groupId}. It and the members of the old cluster reject each other's connections.`,
    ...start,
    "Finally, add new masters with unused ids and empty data directories (tepui master --join), and " +
      "promote them with tepui members promote.",
  ];
}
