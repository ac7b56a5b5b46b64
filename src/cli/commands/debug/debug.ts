// `tepui debug`: a debugger for the event log. Runs one command from its arguments, or starts a prompt.
import { setImmediate } from "node:timers/promises";
import { Command } from "commander";
import { EXIT } from "../../../host/exit-codes.ts";
import { openRecording } from "../../client/recording.ts";
import { parsePort } from "../../flags/common-settings.ts";
import { withSourceArgument } from "../../flags/log-source.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { printResult } from "../../output/terminal.ts";
import { DEBUG_COMMANDS_HELP } from "./commands.ts";
import { runDebugCommand } from "./dispatch.ts";
import { runPrompt } from "./prompt.ts";
import { type Cancellation, type Reply, startDebugSession } from "./session.ts";
import { serveUi } from "./ui.ts";

const settings = [
  {
    flags: "--at <position>",
    description: "log position to start at, in the same form as for goto",
    defaultText: "the end of the log",
  },
  {
    flags: "--ui",
    description: "serve a read-only web UI for the log on 127.0.0.1",
    variable: "TEPUI_DEBUG_UI",
  },
  {
    flags: "--port <p>",
    description: "port for --ui",
    default: 0,
    defaultText: "any free port",
    parse: parsePort,
    variable: "TEPUI_DEBUG_PORT",
  },
  { flags: "--json", description: "print each result as a JSON object" },
] as const satisfies readonly Setting[];

type DebugFlags = FlagsOf<typeof settings>;

export function debugCommand(): Command {
  const command = withSourceArgument(new Command("debug"))
    .description(
      "Step forward and backward through a cluster's event log to find out when and why something went wrong.",
    )
    .argument(
      "[command...]",
      "debugger command to run; without one, commands are read from standard input, one per line",
    )
    .addHelpText("after", `\nDebugger commands:\n${DEBUG_COMMANDS_HELP}`);
  return withSettings(command, settings).action(debug);
}

async function debug(source: string, args: readonly string[], flags: DebugFlags): Promise<void> {
  if (flags.ui === true && args.length > 0)
    throw new Error("--ui cannot be combined with a debugger command");
  const cancellation: Cancellation = { isCanceled: false };
  const history = await openRecording(source, async () => {
    await setImmediate();
    if (cancellation.isCanceled) throw new Error("interrupted");
  });
  const show = (reply: Reply): void => printResult(flags, reply.json, reply.lines);
  try {
    const session = await startDebugSession(source, history, flags.at);
    if (flags.ui === true) return await serveUi(session, flags.port, show);
    if (args.length === 0) return await runPrompt(session, cancellation, show);
    const reply = await runDebugCommand(session, args.join(" "));
    show(reply);
    if (reply.isNotFound === true) process.exitCode = EXIT.failed;
  } finally {
    await history.close();
  }
}
