// `tepui network`: shows the cluster network, and manages named networks and virtual addresses.

import { Command, Option } from "commander";
import { CLUSTER_NETWORK } from "../../../contract/cluster-network.ts";
import type { NetworkListing } from "../../../contract/network-listing.ts";
import { qualifyScopedName } from "../../../host/definitions/namespace-scope.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { namespaceOwner } from "../../../kernel/namespaced-names.ts";
import { splitList } from "../../../kernel/split-list.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { printList, table } from "../../output/table.ts";
import { print, printJson, printNotice, printResult } from "../../output/terminal.ts";
import { addShow } from "../show.ts";
import { encryptionCommand } from "./network-encryption.ts";

const NO_OWNER = "(anyone)";

export function networkCommand(): Command {
  const command = new Command("network").description("manage networks and virtual addresses");
  withSettings(command.command("ls"), operatorSettings)
    .description("list the networks, and each agent's subnet or the reason why it has not joined")
    .action(list);
  const show = addShow(command, operatorSettings, {
    noun: "network",
    description: "show a network",
    argument: ["<name>", "name of the network"],
    fetch: async (flags: OperatorFlags) => (await fetchNetworks(flags)).networks,
    namesOf: ({ name }) => [name],
  });
  withNamespace(show, qualifyScopedName);
  const creation = command
    .command("create")
    .description("create a network whose containers can reach only each other")
    .argument("<name>", "NAME, or NAMESPACE/NAME for a network of a namespace")
    .addOption(
      new Option("--share <namespaces>", "the namespaces whose tasks may use it, comma-separated").conflicts(
        "owner",
      ),
    )
    .option(
      "--owner <principal>",
      "the principal whose frameworks may use it (default: the principal of the services)",
    );
  withNamespace(withSettings(creation, operatorSettings), qualifyScopedName).action(create);
  withNamespace(withSettings(command.command("rm"), operatorSettings), qualifyScopedName)
    .description("delete named networks; fails while a task is on them")
    .argument("<name...>", "the networks' names")
    .action((names, flags) => removeAll("DELETE /tepui/v1/networks", "Removed network", names, flags));
  withSettings(command.command("addresses"), operatorSettings)
    .description("list the virtual addresses")
    .action(listAddresses);
  withSettings(command.command("release"), operatorSettings)
    .description("release virtual addresses; fails while a task names them")
    .argument("<name...>", "service names, DNS names or addresses")
    .action((names, flags) => removeAll("DELETE /tepui/v1/virtual-addresses", "Released", names, flags));
  return command.addCommand(encryptionCommand());
}

export async function fetchNetworks(flags: OperatorFlags): Promise<NetworkListing> {
  return await callLeader(clusterTarget(flags), "GET /tepui/v1/networks");
}

async function list(flags: OperatorFlags): Promise<void> {
  const listing = await fetchNetworks(flags);
  if (flags.json === true) return printJson(listing);
  const { range, virtualRange, networks, agents, warnings, isEncrypted } = listing;
  if (range === null) return print("The cluster network is turned off (--cluster-network off).");
  print(`Containers have addresses in ${range}, and services in ${virtualRange}.`);
  if (isEncrypted === true) print("The traffic between agents is encrypted.");
  const named = networks.map(({ name, owner }) => [name, owner || NO_OWNER]);
  print(["", ...table(["NETWORK", "OWNER"], [[CLUSTER_NETWORK, NO_OWNER], ...named]), ""]);
  const rows = agents.map((agent) => [
    agent.id,
    shownName(agent),
    agent.subnet ?? "-",
    agent.problem ?? "joined",
  ]);
  print(
    rows.length === 0 ? "No agents are registered." : table(["AGENT", "HOSTNAME", "SUBNET", "STATUS"], rows),
  );
  for (const warning of warnings) printNotice(warning);
}

async function create(
  given: string,
  flags: OperatorFlags & { readonly owner?: string; readonly share?: string },
): Promise<void> {
  const name = given.trim();
  const owner =
    flags.share === undefined
      ? flags.owner
      : namespaceOwner(splitList(flags.share.toLowerCase()).toSorted().join());
  const owners = owner === undefined ? (await fetchNetworks(flags)).servicesOwners : [owner];
  if (owners.length > 1)
    throw new Error(`several principals run services (${owners.join(", ")}): choose one with --owner`);
  await callLeader(clusterTarget(flags), "POST /tepui/v1/networks", {
    query: { owner: owners[0] },
    body: { name },
  });
  printResult(flags, { created: name }, `Created network ${name}.`);
}

async function removeAll(
  route: "DELETE /tepui/v1/networks" | "DELETE /tepui/v1/virtual-addresses",
  done: string,
  names: readonly string[],
  flags: OperatorFlags,
): Promise<void> {
  for (const name of names) {
    await callLeader(clusterTarget(flags), route, { query: { name } });
    if (flags.json !== true) print(`${done} ${name}.`);
  }
  if (flags.json === true) printJson({ removed: names });
}

async function listAddresses(flags: OperatorFlags): Promise<void> {
  const { addresses } = await callLeader(clusterTarget(flags), "GET /tepui/v1/virtual-addresses");
  printList(flags, addresses, "No virtual addresses.", {
    NAME: ({ dnsName }) => dnsName ?? "-",
    ADDRESS: ({ address }) => address,
    OWNER: ({ owner }) => owner || NO_OWNER,
    TASKS: ({ tasks }) => tasks,
  });
}
