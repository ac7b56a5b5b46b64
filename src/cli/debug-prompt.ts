// The debugger's prompt. Reads commands from a terminal (with history, completion and Ctrl-C) or from a pipe.
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface, type Interface } from "node:readline";
import { EXIT } from "../host/exit-codes.ts";
import type { Patience, Reply, Session } from "./debug-session.ts";
import { overviewReply } from "./debug-tables.ts";
import { carryOut, completionsOf, orderOf } from "./debug-words.ts";
import { messageOf } from "./setting-values.ts";
import { emptyLine, tell } from "./terminal.ts";

const LINES_KEPT_MAX = 1_000;
const ENDS = new Set(["quit", "q", "exit"]);

export async function converse(
  session: Session,
  patience: Patience,
  show: (reply: Reply) => void,
): Promise<void> {
  const isTyped = process.stdin.isTTY && process.stdout.isTTY;
  const lines = createInterface({
    input: process.stdin,
    ...(isTyped
      ? { output: process.stdout, completer: completerOf(session), history: await readHistory() }
      : {}),
    historySize: LINES_KEPT_MAX,
    removeHistoryDuplicates: true,
  });
  if (isTyped) {
    lines.on("history", (kept: readonly string[]) => void writeHistory(kept));
    lines.on("SIGINT", () => interrupted(lines, patience));
    const { past } = session.history;
    show(await overviewReply(session));
    show({
      json: null,
      lines: [`Loaded entries ${past.first + 1} to ${past.last}. Type "help" for a list of commands.`],
    });
  }
  const ask = (): void => {
    if (!isTyped) return;
    lines.setPrompt(`(${session.at}) `);
    lines.prompt();
  };
  let last = "";
  ask();
  for await (const typed of lines) {
    const line = typed.trim() === "" ? last : typed.trim();
    if (ENDS.has(line)) break;
    patience.isCanceled = false;
    const isDone = line === "" || line.startsWith("#") || (await said(session, line, show));
    if (!isDone && !isTyped) {
      process.exitCode = EXIT.failed;
      break;
    }
    last = isDone && isRepeated(line) ? line : "";
    ask();
  }
  lines.close();
}

/** Runs a command and prints its result or its error. Returns whether it succeeded. */
async function said(session: Session, line: string, show: (reply: Reply) => void): Promise<boolean> {
  try {
    show(await carryOut(session, line));
    return true;
  } catch (error) {
    tell(messageOf(error));
    return false;
  }
}

function isRepeated(line: string): boolean {
  const [word = ""] = line.split(/\s+/);
  return word !== "" && !/^(help|h|\?|#.*)$/.test(word) && orderOf(word).isRepeated === true;
}

/** Ctrl-C cancels a running search and clears the input line. */
function interrupted(lines: Interface, patience: Patience): void {
  patience.isCanceled = true;
  emptyLine(lines);
}

function completerOf(session: Session) {
  return (line: string, done: (error: Error | null, found?: [string[], string]) => void): void => {
    completionsOf(session, line).then(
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
async function writeHistory(kept: readonly string[]): Promise<void> {
  const file = historyFile();
  try {
    await mkdir(dirname(file), { recursive: true, mode: 0o700 });
    await writeFile(file, `${kept.join("\n")}\n`, { mode: 0o600 });
  } catch {
    // The history is a convenience, so a failed write does not end the session.
  }
}
