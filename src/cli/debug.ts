// `tepui debug`: a debugger for the event log. Runs one command from its arguments, or starts a prompt.
import { setImmediate as turn } from "node:timers/promises";
import { Command } from "commander";
import { EXIT } from "../host/exit-codes.ts";
import { openRecorded } from "../host/recorded-history.ts";
import { ORDER_HELP } from "./debug-orders.ts";
import { converse } from "./debug-prompt.ts";
import { beginSession, type Patience, type Reply } from "./debug-session.ts";
import { carryOut } from "./debug-words.ts";
import { type Setting, withSettings } from "./settings.ts";
import { print, printJson, printOver } from "./terminal.ts";

const settings: readonly Setting[] = [
  {
    flags: "--at <position>",
    description: "log position to start at, in the same form as for goto",
    defaultText: "the end of the log",
  },
  { flags: "--json", description: "print each result as a JSON object" },
];

interface DebugFlags {
  readonly at?: string;
  readonly json?: boolean;
}

export function debugCommand(): Command {
  const command = new Command("debug")
    .description(
      "Step forward and backward through a cluster's event log to find out when and why something went wrong.",
    )
    .argument(
      "<data-dir-or-file>",
      "data directory of a running or stopped master, or a file from tepui log export",
    )
    .argument(
      "[command...]",
      "debugger command to run; without one, commands are read from standard input, one per line",
    )
    .addHelpText("after", `\nDebugger commands:\n${ORDER_HELP}`);
  return withSettings(command, settings).action(debug);
}

async function debug(source: string, words: readonly string[], flags: DebugFlags): Promise<void> {
  const patience: Patience = { isCanceled: false };
  const history = await openRecorded(source, {
    onProgress: (index) => {
      if (process.stderr.isTTY) printOver(process.stderr, `reading the log: entry ${index}`);
    },
    async pause() {
      await turn();
      if (patience.isCanceled) throw new Error("interrupted");
    },
  });
  if (process.stderr.isTTY) printOver(process.stderr, "");
  const show = (reply: Reply): void => (flags.json === true ? printJson(reply.json) : print(reply.lines));
  try {
    const session = await beginSession(source, history, flags.at);
    if (words.length === 0) return await converse(session, patience, show);
    const reply = await carryOut(session, words.join(" "));
    show(reply);
    if (reply.isNothing === true) process.exitCode = EXIT.failed;
  } finally {
    await history.close();
  }
}
