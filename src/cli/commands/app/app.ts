// `tepui app`: lists, rolls back and removes the applications that `tepui apply` has released.
import { Command } from "commander";
import { qualifyGroup } from "../../../host/definitions/namespace-scope.ts";
import { jsonSetting, serviceSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { yesSetting } from "../../output/confirm.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { forceSetting } from "../service/follow-deployment.ts";
import { addConsole } from "./console.ts";
import { list, show } from "./list-show.ts";
import { remove } from "./remove.ts";
import { rollback } from "./rollback.ts";

const NAME = ["<name>", "name of the application"] as const;

const changeSettings: readonly Setting[] = [
  { flags: "--dry-run", description: "show the changes without applying them" },
  { flags: "-d, --detach", description: "return without waiting for the outcome" },
];

export function appCommand(): Command {
  const command = new Command("app").description(
    "manage applications, which are the services and jobs that tepui apply releases together",
  );
  const add = (name: string, description: string, settings: readonly Setting[] = []) =>
    withNamespace(
      withSettings(command.command(name), [...settings, ...serviceSettings, jsonSetting]),
      qualifyGroup,
    ).description(description);
  add("ls", "list the applications with their latest release", [watchSetting]).action(withWatch(list));
  add("show", "show the parts and the releases of an application")
    .argument(...NAME)
    .action(show);
  add("rollback", "return the services, jobs and secrets to an earlier release", [
    ...changeSettings,
    forceSetting,
  ])
    .argument(...NAME)
    .option("--to <release>", "number of the release; by default the last good one", wholeNumber(1, 2 ** 31))
    .action(rollback);
  add("rm", "remove the services and jobs of an application", [...changeSettings, yesSetting])
    .argument(...NAME)
    .option("--volumes", "also delete its volumes and their data; asks first in a terminal")
    .action(remove);
  addConsole(command);
  return command;
}
