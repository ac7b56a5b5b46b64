// `tepui version`: the same as `tepui --version`.
import { Command } from "commander";
import { packageVersion } from "../../host/version.ts";
import { type OutputFlags, printResult } from "../output/terminal.ts";

export function versionCommand(): Command {
  return new Command("version")
    .description("print the version of this program; tepui upgrade check lists the versions in the cluster")
    .option("--json", "print the result as JSON")
    .action((flags: OutputFlags) => printResult(flags, { version: packageVersion() }, packageVersion()));
}
