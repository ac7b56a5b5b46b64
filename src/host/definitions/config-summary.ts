// Lists the config files of a service or a job.
import { summarizeConfig } from "../../frameworks/shared/config-summary.ts";
import type { ConfigFile } from "../../frameworks/shared/definitions/types.ts";

/** A section of `service show` and `job show`. */
export function configLines(files: readonly ConfigFile[] = []): readonly string[] {
  const lines = files.map((file) => `config file ${file.containerPath}: ${summarizeConfig(file)}`);
  return lines.length === 0 ? [] : ["", ...lines];
}
