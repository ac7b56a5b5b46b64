// Keeps data out of /etc, which is the working directory of the systemd units.
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import type { Command } from "commander";

/**
 * Returns a `preAction` hook that replaces a relative directory with the one that the unit sets in `variable`. A
 * directory that already exists is kept, because it holds data.
 */
export function preferStateDirectory(
  option: "dataDir" | "workDir" | "backupDir",
  variable = "TEPUI_STATE_DIRECTORY",
): (command: Command) => void {
  return (command) => {
    const configured: string | undefined = command.getOptionValue(option);
    const stateDirectory = process.env[variable];
    if (stateDirectory && configured && !isAbsolute(configured) && !existsSync(configured))
      command.setOptionValueWithSource(option, stateDirectory, "env");
  };
}
