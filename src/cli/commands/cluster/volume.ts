// `tepui volume`: lists, creates, resizes and removes named volumes.

import { Command, Option } from "commander";
import { describeMove } from "../../../contract/drains/move-state.ts";
import { isOnCeph, type SharedStorageInfo, type VolumeInfo } from "../../../contract/named-volumes.ts";
import { qualifyScopedName } from "../../../host/definitions/namespace-scope.ts";
import { namesOf } from "../../../kernel/agents/drain-run.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { describeUsage } from "../../../kernel/volumes/usage.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { requireDriver } from "../../client/volume-drivers.ts";
import { checkMove, followMove, isAtTarget, requestMove } from "../../client/volume-moves.ts";
import { operatorSettings } from "../../flags/client-settings.ts";
import { parseVolumeDriver } from "../../flags/container-flags.ts";
import { isInScope, withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { print, printJson, printNotice, printResult } from "../../output/terminal.ts";
import { addShow } from "../show.ts";
import { addBackupCommands } from "../volume-backups/commands.ts";
import { addRepositoryCommand } from "../volume-backups/repository.ts";
import { addCephCommand } from "./volume-ceph.ts";
import {
  fetchListing,
  NAME_HELP,
  normalize,
  OWNER_HELP,
  ownerQuery,
  type VolumeFlags,
  volumeQuery,
} from "./volume-names.ts";

const SIZE_HELP = "the most that the volume may hold, in MB or with a unit such as 10G";

interface MoveFlags extends VolumeFlags {
  readonly to?: string;
  readonly wait: boolean;
  readonly cancel?: boolean;
  readonly force?: boolean;
}

export function volumeCommand(): Command {
  const command = new Command("volume").description(
    "list, create, resize, move, back up and remove named volumes",
  );
  const ls = command
    .command("ls")
    .description("list named volumes with their agents and the tasks that use them")
    .option("--owner <principal>", "only the volumes of this principal")
    .option("--shared", "only the shared storage that tasks mount; without it, --json leaves that out")
    .action(list);
  withNamespace(withSettings(ls, operatorSettings), qualifyScopedName);
  withNamespace(addShowCommand(command), qualifyScopedName);
  const subcommands = [
    command
      .command("create")
      .description("create a volume ahead of its first use, to choose its size, agent or driver")
      .argument("<name>", NAME_HELP)
      .option("--size <size>", `${SIZE_HELP} (default: no limit, and 128 MB reserved; 1G on Ceph)`)
      .option(
        "--driver <driver>",
        "local, or rbd to keep the volume on Ceph (default: local)",
        parseVolumeDriver,
      )
      .option("--agent <agent>", "ID, name or hostname (default: the agent with the most free disk space)")
      .action(create),
    command
      .command("resize")
      .description("change the size of a volume, also while tasks use it; deletes no data")
      .argument("<name>", NAME_HELP)
      .argument("<size>", SIZE_HELP)
      .action(resize),
    command
      .command("move")
      .description(
        "move a volume to another agent; its tasks are stopped only while the last changes are copied",
      )
      .argument("<name>", NAME_HELP)
      .option(
        "--to <agent>",
        "ID, name or hostname (default: an agent with room for the volume and its tasks)",
      )
      .option("--no-wait", "return once the move has started")
      .option("--force", "stop the volume's tasks even if their service falls below its minimum")
      .option("--cancel", "cancel the move, and leave the volume where it is")
      .action(move),
    command
      .command("rm")
      .description("delete volumes and their data; fails while a task uses them")
      .argument("<name...>", NAME_HELP)
      .action(remove),
    ...addBackupCommands(command),
  ];
  addRepositoryCommand(command);
  addCephCommand(command);
  for (const subcommand of subcommands) {
    subcommand.option("--owner <principal>", OWNER_HELP);
    withNamespace(withSettings(subcommand, operatorSettings), qualifyScopedName);
  }
  return command;
}

function addShowCommand(group: Command): Command {
  const owner = new Option("--owner <principal>", "the owner, if several have a volume of this name");
  return addShow(group, operatorSettings, {
    options: [owner],
    noun: "volume",
    description: "show a volume's size, agent and status, and the tasks that use it",
    argument: ["<name>", NAME_HELP],
    fetch: async (flags: VolumeFlags) => {
      const { volumes, shared = [] } = await fetchListing(flags, true);
      return [...volumes, ...shared];
    },
    namesOf: ({ name }) => [name],
    resolve: normalize,
    advice: (matches) => `choose one with --owner (${matches.map(({ owner }) => `"${owner}"`).join(", ")})`,
    fieldsOf: (volume) => ({
      name: volume.name,
      owner: volume.owner,
      ...("device" in volume
        ? { status: "shared", type: volume.type, device: volume.device }
        : localFields(volume)),
      usedBy: volume.users.length === 0 ? "no task" : volume.users.map(({ taskId }) => taskId),
    }),
  });
}

function localFields(volume: VolumeInfo): object {
  const { status, reason, sizeMb, isLimited, path, createdAt, moveFailure } = volume;
  const size = isLimited ? `${sizeMb} MB` : `no limit, ${sizeMb} MB reserved`;
  const { driver, image, waitsFor } = volume;
  return {
    status,
    reason,
    waitsFor,
    driver,
    image,
    size,
    used: volume.usage && describeUsage(volume.usage),
    agent: shownName(volume),
    path: driver === undefined ? path : undefined,
    createdAt,
    move: describeMove(volume),
    moveFailure,
  };
}

async function list(flags: VolumeFlags & { readonly shared?: true }): Promise<void> {
  const listing = await fetchListing(flags, flags.shared ?? flags.json !== true);
  const volumes = flags.shared ? [] : listing.volumes.filter(({ name }) => isInScope(name, flags));
  const shared = (listing.shared ?? []).filter(({ name }) => isInScope(name, flags));
  if (flags.json === true) return printJson(flags.shared ? shared : volumes);
  const rows = [...volumes.map(toRow), ...shared.map(toSharedRow)];
  print(
    rows.length === 0
      ? "No volumes."
      : table(["NAME", "OWNER", "MB", "USED", "AGENT", "STATUS", "USED BY"], rows),
  );
  for (const volume of volumes) {
    const notice = volume.move === undefined ? volume.reason : `${volume.name}: ${describeMove(volume)}`;
    if (notice !== undefined) printNotice(notice);
    else if (volume.waitsFor !== undefined) printNotice(`${volume.name}: ${volume.waitsFor}`);
  }
}

function toRow(volume: VolumeInfo): readonly string[] {
  const { name, owner, sizeMb, status, users, driver, isFree, usage } = volume;
  const agentName = shownName(volume);
  const agent = driver === undefined ? agentName : `${isFree ? "any" : agentName} (${driver})`;
  const tasks = users.map(({ taskId }) => taskId).join(", ");
  return [name, owner, `${sizeMb}`, usage ? describeUsage(usage) : "-", agent, status, tasks];
}

function toSharedRow({ name, owner, device, users }: SharedStorageInfo): readonly string[] {
  return [name, owner, "-", "-", device, "shared", users.map(({ taskId }) => taskId).join(", ")];
}

async function create(name: string, flags: VolumeFlags): Promise<void> {
  const listing = await fetchListing(flags);
  requireDriver(normalize(name), flags.driver, listing);
  const query = ownerQuery(flags, listing);
  const route = isOnCeph(flags) ? "POST /tepui/v1/rbd-volumes" : "POST /tepui/v1/volumes";
  const body = { name: normalize(name), size: flags.size, agent: flags.agent, driver: flags.driver };
  printVolume(await callLeader(clusterTarget(flags), route, { query, body }), flags);
}

async function resize(name: string, size: string, flags: VolumeFlags): Promise<void> {
  const query = await volumeQuery(name, flags);
  printVolume(
    await callLeader(clusterTarget(flags), "PUT /tepui/v1/volumes", { query, body: { size } }),
    flags,
  );
}

async function move(name: string, flags: MoveFlags): Promise<void> {
  const listing = await fetchListing(flags);
  const volume = { name: normalize(name), ...ownerQuery(flags, listing) };
  if (flags.cancel === true) {
    await callLeader(clusterTarget(flags), "DELETE /tepui/v1/volumes/move", { query: volume });
    return printResult(flags, { canceled: volume.name }, `Volume ${volume.name} is not moving.`);
  }
  // A Ceph volume moves at once, so the masters require that its target has passed the check.
  const checksFirst =
    flags.wait || listing.volumes.some((each) => each.name === volume.name && isOnCeph(each));
  const agent = checksFirst ? (await checkMove(volume, flags.to, flags)).agentId : flags.to;
  const plan = await requestMove(volume, { agent, dryRun: false, force: flags.force === true }, flags);
  if (flags.wait) await followMove(plan, flags);
  if (flags.json === true) printJson(plan);
  else if (isAtTarget(plan, listing)) print(`Volume ${volume.name} is already on ${shownName(plan)}.`);
  else print(`${flags.wait ? "Moved" : "Moving"} ${namesOf(plan)} to ${shownName(plan)}.`);
}

function printVolume(volume: VolumeInfo, flags: VolumeFlags): void {
  const place = isOnCeph(volume) ? "Ceph" : shownName(volume);
  printResult(flags, volume, `Volume ${volume.name} has ${volume.sizeMb} MB on ${place}.`);
}

async function remove(names: readonly string[], flags: VolumeFlags): Promise<void> {
  const listing = await fetchListing(flags);
  const owner = ownerQuery(flags, listing);
  const removed = names.map(normalize);
  for (const name of removed) {
    const owners = listing.volumes
      .filter((volume) => volume.name === name)
      .map((volume) => (volume.namespace === undefined ? volume.owner : owner.owner));
    if (owner.owner !== undefined && owners.length > 0 && !owners.includes(owner.owner))
      throw new Error(`volume ${name} does not belong to the services: add --owner "${owners[0]}"`);
    await callLeader(clusterTarget(flags), "DELETE /tepui/v1/volumes", { query: { name, ...owner } });
    if (flags.json !== true) print(`Removed volume ${name}.`);
  }
  if (flags.json === true) printJson({ removed });
}
