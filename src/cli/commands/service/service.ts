// `tepui service`: manages long-running apps and pods through the services API.

import { Command } from "commander";
import { qualifyPath } from "../../../host/definitions/namespace-scope.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { addApply } from "./apply.ts";
import { addRenew } from "./certificates.ts";
import { addLifecycleCommands } from "./lifecycle.ts";
import { addListAndShow } from "./list-show.ts";
import { addLogs } from "./logs.ts";
import { addReplace } from "./members.ts";
import { resolveServiceName } from "./names.ts";
import { addRun } from "./run.ts";
import { addUpdate } from "./update.ts";
import { addVolumes } from "./volumes.ts";

export function serviceCommand(): Command {
  const command = new Command("service").description(
    "manage long-running services: deploy, scale, update and roll back",
  );
  addRun(command);
  addUpdate(command);
  addApply(command);
  addListAndShow(command);
  addLifecycleCommands(command);
  addReplace(command);
  addRenew(command);
  addVolumes(command);
  addLogs(command);
  // `run` names a new service, which must not replace the one that has that name as an alias.
  for (const subcommand of command.commands)
    withNamespace(subcommand, subcommand.name() === "run" ? qualifyPath : resolveServiceName);
  return command;
}
