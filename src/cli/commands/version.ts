// `tepui version`: the same as `tepui --version`.
import { Command } from "commander";
import { packageVersion } from "../../host/version.ts";
import { print, printJson } from "../output/terminal.ts";

export function versionCommand(): Command {
  return new Command("version")
    .description("print the version of this program; tepui upgrade check lists the versions in the cluster")
    .option("--json", "print the result as JSON")
    .action(({ json }: { readonly json?: true }) =>
      json ? printJson({ version: packageVersion() }) : print(packageVersion()),
    );
}
