// `tepui weights`: manages the fair-share weights of roles.

import { Command, InvalidArgumentError } from "commander";
import { clusterTarget, operatorQuery, operatorUpdate } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { printList } from "../../output/table.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { addShow } from "../show.ts";

export interface WeightView {
  readonly role: string;
  readonly weight: number;
}

export function weightsCommand(): Command {
  const command = new Command("weights").description("manage the fair-share weights of roles");
  withSettings(command.command("list"), [watchSetting, ...operatorSettings])
    .description("list the configured weights; all other roles have weight 1")
    .action(withWatch(list));
  addShow(command, operatorSettings, {
    noun: "weight",
    description: "show the configured weight of a role",
    argument: ["<role>", "name of the role"],
    fetch: fetchWeights,
    namesOf: ({ role }) => [role],
  });
  withSettings(command.command("set"), operatorSettings)
    .description(
      "set the weights of the given roles; a role with weight 2 gets twice the fair share of one with weight 1",
    )
    .argument(
      "<role=weight...>",
      "each weight must be greater than 0, with at most three decimals",
      parseWeight,
    )
    .action(set);
  return command;
}

/** @throws InvalidArgumentError */
export function parseWeight(text: string, previous: readonly WeightView[] = []): readonly WeightView[] {
  const [, role, number] = /^\s*([^=]+?)\s*=\s*(\d+(?:\.\d{1,3})?)\s*$/.exec(text) ?? [];
  const weight = Number(number);
  if (role === undefined || !(weight > 0)) {
    throw new InvalidArgumentError(
      `"${text}" is not of the form role=weight, where the weight is greater than 0 and has at most three decimals.`,
    );
  }
  return [...previous, { role, weight }];
}

async function list(flags: OperatorFlags): Promise<void> {
  const none = "All roles have the default weight of 1. Set one with: tepui weights set ROLE=WEIGHT";
  printList(flags, await fetchWeights(flags), none, {
    ROLE: ({ role }) => role,
    WEIGHT: ({ weight }) => weight,
  });
}

async function set(weights: readonly WeightView[], flags: OperatorFlags): Promise<void> {
  const call = { type: "UPDATE_WEIGHTS", update_weights: { weight_infos: weights } };
  await operatorUpdate(call, clusterTarget(flags), { idempotent: false, checkWith: "tepui weights list" });
  await list(flags);
}

async function fetchWeights(flags: OperatorFlags): Promise<readonly WeightView[]> {
  const response = (await operatorQuery({ type: "GET_WEIGHTS" }, clusterTarget(flags))) as {
    readonly get_weights?: { readonly weight_infos?: readonly WeightView[] };
  };
  return response.get_weights?.weight_infos ?? [];
}
