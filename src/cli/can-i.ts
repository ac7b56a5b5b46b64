// `tepui can-i kill task X`: whether the caller may, with the rule that says so.
import { Command } from "commander";
import { EXIT } from "../host/exit-codes.ts";
import { clusterTarget, sendToLeader } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { withSettings } from "./settings.ts";
import { print, printJson } from "./terminal.ts";

interface Verdict {
  readonly name: string | null;
  readonly permission: string;
  readonly isAllowed: boolean;
  readonly reason: string;
}

export function canICommand(): Command {
  const command = new Command("can-i")
    .description("say whether you may do something, and which rule says so; ends with 1 if you may not")
    .argument("<words...>", "such as: kill task web; or a permission of the ACLs and what it is for");
  return withSettings(command, operatorSettings).action(canI);
}

async function canI(words: readonly string[], flags: OperatorFlags): Promise<void> {
  const all = words.flatMap((word) => word.trim().split(/\s+/));
  const text = await sendToLeader(clusterTarget(flags), "POST", "/tepui/v1/can-i", { words: all });
  const verdict = JSON.parse(text) as Verdict;
  if (flags.json === true) printJson(verdict);
  else {
    const who = verdict.name === null ? "nobody in particular" : verdict.name;
    print(`${verdict.isAllowed ? "yes" : "no"}, as ${who}: ${verdict.reason}`);
  }
  if (!verdict.isAllowed) process.exitCode = EXIT.failed;
}
