// `tepui apply`: `tepui service apply` and `tepui job apply` in one command.
import { Command } from "commander";
import { toApplications } from "../../host/definitions/application.ts";
import { readFiles, withFiles } from "../flags/definition-files.ts";
import { withNamespace } from "../flags/namespace-scope.ts";
import { withSettings } from "../flags/settings.ts";
import { print, printJson } from "../output/terminal.ts";
import { applyJobs, checkJobs } from "./job/apply.ts";
import { type ApplyFlags, applyServices, applySettings } from "./service/apply.ts";

export function applyCommand(): Command {
  const command = new Command("apply").description(
    "create or update the services and jobs defined in JSON or YAML files; the services are deployed first",
  );
  return withNamespace(withSettings(withFiles(command), applySettings)).action(apply);
}

async function apply(files: readonly string[], flags: ApplyFlags): Promise<void> {
  const applications = toApplications(await readFiles(files), flags);
  const [, second] = applications;
  // An invalid job must not leave the files half applied.
  if (second?.kind === "jobs") await checkJobs(second.jobs, flags);
  const results: Record<string, object> = {};
  for (const each of applications) {
    const { json, lines } =
      each.kind === "jobs" ? await applyJobs(each.jobs, flags) : await applyServices(each.items, flags);
    results[each.kind] = json;
    if (flags.json === true || lines.length === 0) continue;
    print(second === undefined ? lines : [`${each.kind}:`, ...lines.map((line) => `  ${line}`)]);
  }
  if (flags.json === true) printJson(results);
}
