// `tepui service`: manages long-running apps and pods through the services API.
import { Command } from "commander";
import { addApply } from "./service-apply.ts";
import { addLogs } from "./service-logs.ts";
import { addListAndShow } from "./service-looks.ts";
import { addLifecycleCommands } from "./service-orders.ts";
import { addRun } from "./service-run.ts";
import { addUpdate } from "./service-update.ts";
import { addVolumes } from "./service-volumes.ts";

export function serviceCommand(): Command {
  const command = new Command("service").description(
    "manage long-running services: deploy, scale, update and roll back",
  );
  addRun(command);
  addUpdate(command);
  addApply(command);
  addListAndShow(command);
  addLifecycleCommands(command);
  addVolumes(command);
  addLogs(command);
  return command;
}
