// `tepui can-i`: checks a permission and prints the rule that grants or denies it.
import { Command } from "commander";
import { EXIT } from "../../../host/exit-codes.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { printResult } from "../../output/terminal.ts";

export function canICommand(): Command {
  const command = new Command("can-i")
    .description(
      "Check whether you have a permission, and print the rule that applies. Exits with 1 if the permission is denied.",
    )
    .argument("<words...>", 'an action such as "kill task web", or an ACL permission and its object');
  return withSettings(command, operatorSettings).action(canI);
}

async function canI(args: readonly string[], flags: OperatorFlags): Promise<void> {
  const words = args.flatMap((word) => word.trim().split(/\s+/));
  const decision = await callLeader(clusterTarget(flags), "POST /tepui/v1/can-i", { body: { words } });
  const principal = decision.name ?? "an anonymous user";
  printResult(flags, decision, `${decision.isAllowed ? "yes" : "no"}, as ${principal}: ${decision.reason}`);
  if (!decision.isAllowed) process.exitCode = EXIT.failed;
}
