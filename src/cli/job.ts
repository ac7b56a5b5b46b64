// `tepui job`: manages batch jobs through the services API.
import { Command } from "commander";
import { addApply } from "./job-apply.ts";
import { addLogs } from "./job-logs.ts";
import { addListAndShow } from "./job-looks.ts";
import { addStopAndRemove } from "./job-orders.ts";
import { addRun } from "./job-run.ts";

export function jobCommand(): Command {
  const command = new Command("job").description("run batch jobs once, on a schedule or after other jobs");
  addRun(command);
  addApply(command);
  addListAndShow(command);
  addLogs(command);
  addStopAndRemove(command);
  return command;
}
