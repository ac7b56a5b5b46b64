// The debugger's prompt. Reads commands from a terminal (with history, completion and Ctrl-C) or from a pipe.
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface, type Interface } from "node:readline";
import { EXIT } from "../../../host/exit-codes.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { clearInput, printNotice } from "../../output/terminal.ts";
import { completeLine, findDebugCommand, runDebugCommand } from "./dispatch.ts";
import type { Cancellation, DebugSession, Reply } from "./session.ts";
import { showOverview } from "./tables.ts";

const HISTORY_LINES_MAX = 1_000;
const QUIT_COMMANDS = new Set(["quit", "q", "exit"]);

export async function runPrompt(
  session: DebugSession,
  cancellation: Cancellation,
  show: (reply: Reply) => void,
): Promise<void> {
  const isInteractive = process.stdin.isTTY && process.stdout.isTTY;
  const lines = createInterface({
    input: process.stdin,
    ...(isInteractive
      ? { output: process.stdout, completer: createCompleter(session), history: await readHistory() }
      : {}),
    historySize: HISTORY_LINES_MAX,
    removeHistoryDuplicates: true,
  });
  if (isInteractive) {
    lines.on("history", (history: readonly string[]) => void writeHistory(history));
    lines.on("SIGINT", () => onInterrupt(lines, cancellation));
    const { log } = session.history;
    show(await showOverview(session));
    show({
      json: null,
      lines: [`Loaded entries ${log.first + 1} to ${log.last}. Type "help" for a list of commands.`],
    });
  }
  const prompt = (): void => {
    if (!isInteractive) return;
    lines.setPrompt(`(${session.at}) `);
    lines.prompt();
  };
  let last = "";
  prompt();
  for await (const input of lines) {
    const line = input.trim() === "" ? last : input.trim();
    if (QUIT_COMMANDS.has(line)) break;
    cancellation.isCanceled = false;
    const succeeded = line === "" || line.startsWith("#") || (await tryCommand(session, line, show));
    if (!succeeded && !isInteractive) {
      process.exitCode = EXIT.failed;
      break;
    }
    last = succeeded && isRepeatable(line) ? line : "";
    prompt();
  }
  lines.close();
}

/** Runs a command and prints its result or its error. Returns whether it succeeded. */
async function tryCommand(
  session: DebugSession,
  line: string,
  show: (reply: Reply) => void,
): Promise<boolean> {
  try {
    show(await runDebugCommand(session, line));
    return true;
  } catch (error) {
    printNotice(errorMessage(error));
    return false;
  }
}

function isRepeatable(line: string): boolean {
  const [word = ""] = line.split(/\s+/);
  return word !== "" && !/^(help|h|\?|#.*)$/.test(word) && findDebugCommand(word).isRepeatable === true;
}

/** Ctrl-C cancels a running search and clears the input line. */
function onInterrupt(lines: Interface, cancellation: Cancellation): void {
  cancellation.isCanceled = true;
  clearInput(lines);
}

function createCompleter(session: DebugSession) {
  return (line: string, done: (error: Error | null, found?: [string[], string]) => void): void => {
    completeLine(session, line).then(
      ([found, word]) => done(null, [found, word]),
      () => done(null, [[], line]),
    );
  };
}

function historyFile(): string {
  return join(process.env.XDG_STATE_HOME || join(homedir(), ".local", "state"), "tepui", "debug-history");
}

async function readHistory(): Promise<string[]> {
  const text = await readFile(historyFile(), "utf8").catch(() => "");
  return text.split("\n").filter((line) => line !== "");
}

/** @param lines newest first */
async function writeHistory(lines: readonly string[]): Promise<void> {
  const file = historyFile();
  try {
    await mkdir(dirname(file), { recursive: true, mode: 0o700 });
    await writeFile(file, `${lines.join("\n")}\n`, { mode: 0o600 });
  } catch {
    // The history is a convenience, so a failed write does not end the session.
  }
}
