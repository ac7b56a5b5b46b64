// `tepui job`: manages batch jobs through the services API.

import { Command } from "commander";
import { qualifyJob } from "../../../host/definitions/namespace-scope.ts";
import { isRunId } from "../../../kernel/built-in/task-ids.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { addApply } from "./apply.ts";
import { addListAndShow } from "./list-show.ts";
import { addLogs } from "./logs.ts";
import { addRun } from "./run.ts";
import { addStartAndRetry } from "./start-retry.ts";
import { addStopAndRemove } from "./stop-remove.ts";
import { addSubmitAndWait } from "./submit.ts";
import { addUpdates } from "./update.ts";

export function jobCommand(): Command {
  const command = new Command("job").description("run batch jobs once, on a schedule or after other jobs");
  addSubmitAndWait(command);
  addRun(command);
  addStartAndRetry(command);
  addApply(command);
  addListAndShow(command);
  addLogs(command);
  addUpdates(command);
  addStopAndRemove(command);
  for (const subcommand of command.commands)
    withNamespace(subcommand, (name, flags) =>
      isRunId(name.trim()) ? name.trim() : qualifyJob(name, flags),
    );
  return command;
}
