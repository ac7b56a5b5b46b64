// `tepui log acknowledge-gap`: ends the report of history that a master has deleted early.
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { Command } from "commander";
import { hasCode } from "../../../kernel/errors.ts";
import { GAP_FILE } from "../../../log/index.ts";
import { type OutputFlags, printResult } from "../../output/terminal.ts";

export function acknowledgeGapCommand(): Command {
  return new Command("acknowledge-gap")
    .description("stop reporting the history that a master has deleted for lack of disk space")
    .argument("<directory>", "the data directory of a running or stopped master")
    .option("--json", "print the result as JSON")
    .action(acknowledge);
}

async function acknowledge(directory: string, flags: OutputFlags): Promise<void> {
  const archive = join(directory, "log", "archive");
  const names = await readdir(archive).catch((error: unknown) => {
    throw hasCode(error, "ENOENT", "ENOTDIR")
      ? new Error(`${directory} is not the data directory of a master`)
      : error;
  });
  const gaps = names.filter((name) => GAP_FILE.test(name));
  for (const name of gaps) await rm(join(archive, name));
  const text =
    gaps.length > 0
      ? "Acknowledged the gap. A running master notices that within seconds."
      : "This master reports no gap.";
  printResult(flags, { acknowledged: gaps.length > 0 }, text);
}
