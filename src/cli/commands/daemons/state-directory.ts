// Keeps data out of /etc, which is the working directory of the systemd units.
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import type { Command } from "commander";

/**
 * Returns a `preAction` hook that replaces a relative data directory with the unit's TEPUI_STATE_DIRECTORY. A directory
 * that already exists is kept, because it holds data.
 */
export function preferStateDirectory(option: "dataDir" | "workDir"): (command: Command) => void {
  return (command) => {
    const configured: string = command.getOptionValue(option);
    const stateDirectory = process.env.TEPUI_STATE_DIRECTORY;
    if (stateDirectory && !isAbsolute(configured) && !existsSync(configured))
      command.setOptionValueWithSource(option, stateDirectory, "env");
  };
}
