// Entry point of the `tepui` command. Does the work that must precede loading any slow module.
import module from "node:module";
import { relaunchMaster } from "../host/launcher.ts";
import { disableSignalDebugger } from "../host/node/no-debugger.ts";
import { packageVersion } from "../host/version.ts";

/**
 * Delay before V8's compile cache is flushed. By then a daemon has loaded its modules, and it may never exit cleanly.
 */
const COMPILE_CACHE_FLUSH_MS = 5_000;

async function main(args: readonly string[]): Promise<void> {
  // The reader closed the pipe, as in `tepui log cat … | head`.
  process.stdout.on("error", (error: NodeJS.ErrnoException) => process.exit(error.code === "EPIPE" ? 0 : 1));
  if (args.length === 1 && (args[0] === "--version" || args[0] === "-V")) {
    process.stdout.write(`${packageVersion()}\n`);
    return;
  }
  setTimeout(() => module.flushCompileCache?.(), COMPILE_CACHE_FLUSH_MS).unref();
  // An internal command: agents run it, and it appears in no help.
  if (args[0] === "kubernetes-executor") {
    const { runKubernetesExecutor } = await import("./commands/daemons/kubernetes-executor.ts");
    return await runKubernetesExecutor(args[1]);
  }
  // These are internal too: kubectl runs the first, which starts the second.
  if (args[0] === "kubernetes-credential" || args[0] === "kubernetes-forwarder") {
    const { runForwarderCommand } = await import("./commands/kubernetes/forwarder.ts");
    return await runForwarderCommand(args);
  }
  const { runProgram } = await import("./program.ts");
  await runProgram(args);
}

disableSignalDebugger(process.argv[2] === "agent");
relaunchMaster(process.argv.slice(2));
await main(process.argv.slice(2));
