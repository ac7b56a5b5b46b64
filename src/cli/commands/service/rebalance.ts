// `tepui rebalance`: moves instances until each service is spread over the zones and agents again.

import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import type { Moving } from "../../../frameworks/services/api/responses.ts";
import type { Move } from "../../../frameworks/services/interfaces.ts";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";

const POLL_MS = 1_000;

import { resolveServiceName } from "./names.ts";

interface RebalanceFlags extends ServiceFlags {
  readonly dryRun?: boolean;
  readonly detach?: boolean;
}

export function rebalanceCommand(): Command {
  const command = new Command("rebalance")
    .description(
      "spread the instances of services over zones and agents again, within their healthy minimums",
    )
    .argument("[name...]", "services or groups (default: all that you may change)");
  withSettings(command, [
    { flags: "--dry-run", description: "show the moves without making them" },
    { flags: "-d, --detach", description: "return without waiting for the moves to complete" },
    ...serviceSettings,
    jsonSetting,
  ]);
  return withNamespace(command, resolveServiceName).action(rebalance);
}

async function rebalance(names: readonly string[], flags: RebalanceFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const query = new URLSearchParams({ dryRun: String(flags.dryRun === true) });
  for (const name of names) query.append("id", absolutePath(name));
  if (names.length === 0 && flags.namespace !== undefined) query.set("namespace", flags.namespace);
  const plan = await client.send("POST", `/v2/rebalance?${query}`);
  const { moves, skipped } = plan;
  const rows = moves.map((move) => [
    move.service,
    move.instance,
    move.fromName ?? move.from,
    move.toName ?? move.to,
  ]);
  if (flags.json === true) printJson(plan);
  else print(rows.length === 0 ? "nothing to move" : table(["SERVICE", "INSTANCE", "FROM", "TO"], rows));
  for (const { service, reason } of skipped) printNotice(`${service} is skipped: ${reason}`);
  if (moves.length === 0 || flags.dryRun === true || flags.detach === true) return;
  printNotice("waiting for the replacements; the moves continue if you interrupt this command");
  await waitForMoves(client, moves);
  printNotice("all instances have moved");
}

async function fetchMoving(client: ServicesClient): Promise<readonly Moving[]> {
  return (await client.get("/v2/rebalance")).moves;
}

/** @throws Error if the scheduler has canceled a move */
async function waitForMoves(client: ServicesClient, moves: readonly Move[]): Promise<void> {
  const ids = new Set(moves.map(({ instance }) => instance));
  while ((await fetchMoving(client)).some(({ instance }) => ids.has(instance))) await sleep(POLL_MS);
  const query = new URLSearchParams({ dryRun: "true" });
  const rest = await client.send("POST", `/v2/rebalance?${query}`);
  const stuck = rest.moves.find(({ instance }) => ids.has(instance));
  if (stuck !== undefined)
    throw new Error(
      `${stuck.service} still runs on ${stuck.fromName ?? stuck.from}, because no replacement became ready elsewhere`,
    );
}
