// `tepui log verify`: checks a master's log for corruption.
import { Command } from "commander";
import { EXIT } from "../host/exit-codes.ts";
import { verifyLog } from "../host/verify-log.ts";
import { createProgressBar } from "./progress-bar.ts";
import { print, printJson } from "./terminal.ts";

export function verifyCommand(): Command {
  return new Command("verify")
    .description("verify the log's checksums, continuity, snapshots and state digests")
    .argument("<data-dir>", "data directory of a master")
    .option("--json", "print the result as JSON")
    .action(verify);
}

async function verify(dataDirectory: string, { json }: { readonly json?: boolean }): Promise<void> {
  const bar = createProgressBar(process.stderr);
  const found = await verifyLog(dataDirectory, (index, last) => bar.update(index, last, "entries replayed"));
  bar.end();
  if (found.problems.length > 0) process.exitCode = EXIT.logDamaged;
  if (json === true) return printJson(found);
  for (const { place, why } of found.problems) print(`${place}: ${why}`);
  const { segments, entries, firstIndex, lastIndex, lastTerm, snapshots } = found;
  print(
    `${segments} segments, ${entries} entries (${firstIndex} to ${lastIndex}, term ${lastTerm}), ` +
      `${snapshots} snapshots; compared ${found.statesCompared} states and ${found.digestsCompared} digests: ` +
      `${found.problems.length === 0 ? "no problems found" : `${found.problems.length} problems`}`,
  );
}
