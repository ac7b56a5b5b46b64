// Entry point of the `tepui` command. Does the work that must precede loading any slow module.
import module from "node:module";
import { relaunchMaster } from "../host/launcher.ts";
import { refuseDebugger } from "../host/no-debugger.ts";
import { packageVersion } from "../host/version.ts";

/**
 * Delay before V8's compile cache is flushed. By then a daemon has loaded its modules, and it may never exit cleanly.
 */
const LOADED_MS = 5_000;

async function main(words: readonly string[]): Promise<void> {
  // The reader closed the pipe, as in `tepui log cat … | head`.
  process.stdout.on("error", (error: NodeJS.ErrnoException) => process.exit(error.code === "EPIPE" ? 0 : 1));
  if (words.length === 1 && (words[0] === "--version" || words[0] === "-V")) {
    process.stdout.write(`${packageVersion()}\n`);
    return;
  }
  setTimeout(() => module.flushCompileCache?.(), LOADED_MS).unref();
  const { runProgram } = await import("./program.ts");
  await runProgram(words);
}

refuseDebugger(process.argv[2] === "agent");
relaunchMaster(process.argv.slice(2));
await main(process.argv.slice(2));
