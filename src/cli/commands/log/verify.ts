// `tepui log verify`: checks a log for corruption.
import { Command } from "commander";
import { EXIT } from "../../../host/exit-codes.ts";
import { type LogSource, withLogSource } from "../../../host/log-source/open.ts";
import { verifyLog } from "../../../host/log-tools/verify.ts";
import { formatCount } from "../../../kernel/text/format-count.ts";
import { withSourceArgument } from "../../flags/log-source.ts";
import { createProgressBar } from "../../output/progress-bar.ts";
import { print, printJson } from "../../output/terminal.ts";

export function verifyCommand(): Command {
  return withSourceArgument(new Command("verify"))
    .description("verify the log's checksums, continuity, snapshots and state digests")
    .option("--json", "print the result as JSON")
    .action((path: string, flags) => {
      // An orderly exit removes the unpacked copy.
      process.once("SIGINT", () => process.exit(EXIT.interrupted));
      // A cached copy would say nothing about the file as it is now.
      return withLogSource(path, (source) => verify(source, flags), { isCached: false });
    });
}

async function verify({ dataDirectory }: LogSource, { json }: { readonly json?: boolean }): Promise<void> {
  const bar = createProgressBar(process.stderr);
  const result = await verifyLog(dataDirectory, (index, last) => bar.update(index, last, "entries replayed"));
  bar.end();
  if (result.problems.length > 0) process.exitCode = EXIT.logDamaged;
  if (json === true) return printJson(result);
  for (const { place, why } of result.problems) print(`${place}: ${why}`);
  const { segments, entries, firstIndex, lastIndex, lastTerm, snapshots } = result;
  print(
    `${formatCount(segments, "segment")}, ${entries} entries (${firstIndex} to ${lastIndex}, term ${lastTerm}), ` +
      `${formatCount(snapshots, "snapshot")}; compared ${formatCount(result.statesCompared, "state")} and ${formatCount(result.digestsCompared, "digest")}: ` +
      `${result.problems.length === 0 ? "no problems found" : formatCount(result.problems.length, "problem")}`,
  );
}
