// `tepui job`: manages batch jobs through the services API.

import { Command } from "commander";
import { qualifyJob } from "../../../host/definitions/namespace-scope.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { addApply } from "./apply.ts";
import { addListAndShow } from "./list-show.ts";
import { addLogs } from "./logs.ts";
import { addRun } from "./run.ts";
import { addStartAndRetry } from "./start-retry.ts";
import { addStopAndRemove } from "./stop-remove.ts";

export function jobCommand(): Command {
  const command = new Command("job").description("run batch jobs once, on a schedule or after other jobs");
  addRun(command);
  addStartAndRetry(command);
  addApply(command);
  addListAndShow(command);
  addLogs(command);
  addStopAndRemove(command);
  for (const subcommand of command.commands) withNamespace(subcommand, qualifyJob);
  return command;
}
