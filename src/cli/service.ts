// `tepui service`: apps and pods that are kept running, over the services' REST API.
import { Command } from "commander";
import { addApply } from "./service-apply.ts";
import { addLogs } from "./service-logs.ts";
import { addLooks } from "./service-looks.ts";
import { addOrders } from "./service-orders.ts";
import { addRun } from "./service-run.ts";
import { addUpdate } from "./service-update.ts";
import { addVolumes } from "./service-volumes.ts";

export function serviceCommand(): Command {
  const command = new Command("service").description(
    "keep apps and pods running, change them without a gap, and lead them back",
  );
  addRun(command);
  addUpdate(command);
  addApply(command);
  addLooks(command);
  addOrders(command);
  addVolumes(command);
  addLogs(command);
  return command;
}
