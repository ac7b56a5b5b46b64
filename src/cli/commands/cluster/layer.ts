// `tepui layer`: lists and removes the writable layers that agents keep for frameworks.

import { Command } from "commander";
import type { LayerInfo } from "../../../contract/layers/api.ts";
import { listLayers, removeLayer } from "../../../frameworks/sdk/agent/layers.ts";
import { type AgentNames, agentNames, shownName } from "../../../kernel/agents/name.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { agentClient } from "../../client/agents.ts";
import { clusterTarget, queryLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { printList } from "../../output/table.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { addShow } from "../show.ts";
import type { AgentRow } from "./agent-calls.ts";

const SHOWN_ID_CHARACTERS = 12;

interface LayerRow extends LayerInfo, AgentNames {
  /** `host:port` */
  readonly agent: string;
  readonly status: "in use" | "idle" | "orphaned";
}

export function layerCommand(): Command {
  const command = new Command("layer").description("list and remove the writable layers of containers");
  withSettings(command.command("ls"), operatorSettings)
    .description("list writable layers; a layer is orphaned if its framework is gone")
    .action(list);
  addShow(command, operatorSettings, {
    noun: "layer",
    description: "show a layer",
    argument: ["<layer>", "a layer's ID, or a unique prefix"],
    fetch: (flags: OperatorFlags) => fetchLayers(flags, true),
    namesOf: ({ id }) => [id],
    resolve: (name, layers) => findLayer(layers, name).id,
  });
  withSettings(command.command("rm"), operatorSettings)
    .description("delete layers and their files; fails while a task uses them")
    .argument("<id...>", "a layer's ID, or a unique prefix")
    .action(remove);
  return command;
}

async function list(flags: OperatorFlags): Promise<void> {
  printList(flags, await fetchLayers(flags, true), "No layers.", {
    ID: ({ id }) => (/^[0-9a-f]{64}$/.test(id) ? id.slice(0, SHOWN_ID_CHARACTERS) : id),
    AGENT: shownName,
    FRAMEWORK: ({ frameworkName }) => frameworkName,
    ROLE: ({ role }) => role,
    IMAGE: ({ image }) => image.replace(/(sha256:[0-9a-f]{12})[0-9a-f]+$/, "$1"),
    MB: ({ sizeBytes = 0 }) => Math.ceil(sizeBytes / 2 ** 20),
    STATUS: ({ status }) => status,
  });
}

async function remove(names: readonly string[], flags: OperatorFlags): Promise<void> {
  const layers = await fetchLayers(flags, false);
  const selected = names.map((name) => findLayer(layers, name.trim()));
  for (const layer of selected) {
    await removeLayer(agentClient(), layer.agent, layer.id);
    if (flags.json !== true) print(`Removed layer ${layer.id} from ${shownName(layer)}.`);
  }
  if (flags.json === true) printJson({ removed: selected.map(({ id }) => id) });
}

/** Ids are unique only on one agent, so a name may also be `AGENT/ID`. */
function findLayer(layers: readonly LayerRow[], name: string): LayerRow {
  const namesOf = ({ id, hostname, agentName = hostname, agent }: LayerRow) => [
    id,
    ...[agentName, hostname, agent].map((each) => `${each}/${id}`),
  ];
  const exact = layers.filter((layer) => namesOf(layer).includes(name));
  const [layer, ...others] =
    exact.length > 0 ? exact : layers.filter(({ id }) => name !== "" && id.startsWith(name));
  if (layer === undefined) throw new Error(`layer "${name}" not found; see tepui layer ls`);
  if (others.length === 0) return layer;
  const candidates = [layer, ...others].map(({ agent, id }) => `${agent}/${id}`);
  throw new Error(`"${name}" matches several layers; use one of ${candidates.join(", ")}`);
}

interface StateSummary {
  readonly slaves: readonly (AgentRow & { readonly pid: string })[];
  readonly frameworks: readonly { readonly name: string }[];
}

export async function fetchLayers(flags: OperatorFlags, withSize: boolean): Promise<readonly LayerRow[]> {
  const { slaves, frameworks } = (await queryLeader("/state-summary", clusterTarget(flags))) as StateSummary;
  const statusOf = ({ containerId, frameworkName }: LayerInfo): LayerRow["status"] => {
    if (containerId !== undefined) return "in use";
    return frameworks.some(({ name }) => name === frameworkName) ? "idle" : "orphaned";
  };
  const client = agentClient();
  const lists = slaves.map(async (row) => {
    const names = agentNames(row);
    const agent = row.pid.replace(/^.*@/, "");
    const layers = await listLayers(client, agent, { withSize }).catch((error: unknown) => {
      printNotice(`The layers of ${shownName(names)} are not listed: ${errorMessage(error)}`);
      return [];
    });
    return layers.map((layer) => ({ ...layer, ...names, agent, status: statusOf(layer) }));
  });
  return (await Promise.all(lists)).flat();
}
