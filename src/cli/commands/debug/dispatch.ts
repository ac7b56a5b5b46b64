// Dispatches a debugger input line to its command, and provides help and tab completion.
import { findTableBySingular } from "../../../debugger/index.ts";
import { TABLES } from "../../../host/log-tools/debug-views.ts";
import { closestMatch } from "../../../kernel/suggest.ts";
import { escapeControls } from "../../output/terminal.ts";
import { DEBUG_COMMANDS, type DebugCommand } from "./commands.ts";
import { type DebugSession, POSITION_HELP, type Reply } from "./session.ts";
import { EXPRESSION_NAMES } from "./tables.ts";

export async function runDebugCommand(session: DebugSession, line: string): Promise<Reply> {
  const [, word = "", rest = ""] = /^\s*(\S+)\s*(.*)$/s.exec(line) ?? [];
  if (word === "help" || word === "h" || word === "?") return helpReply(rest.trim());
  return await findDebugCommand(word).run(session, rest);
}

/** Finds a command by name, alias or unique prefix. @throws Error with a suggestion */
export function findDebugCommand(word: string): DebugCommand {
  const exact = DEBUG_COMMANDS.find(({ name, aliases = [] }) => name === word || aliases.includes(word));
  if (exact !== undefined) return exact;
  const prefixMatches = DEBUG_COMMANDS.filter(({ name }) => name.startsWith(word));
  const [only, another] = prefixMatches;
  if (only !== undefined && another === undefined) return only;
  if (another !== undefined)
    throw new Error(`"${word}" is ambiguous: ${prefixMatches.map(({ name }) => name).join(" or ")}`);
  const near = closestMatch(
    word,
    DEBUG_COMMANDS.map(({ name }) => name),
  );
  throw new Error(
    `unknown command "${word}"; ${near === null ? 'type "help" for a list' : `did you mean ${near}?`}`,
  );
}

function helpReply(word: string): Reply {
  const commands = word === "" ? DEBUG_COMMANDS : [findDebugCommand(word)];
  const lines = commands.map(({ name, usage, text }) => `${`${name} ${usage}`.padEnd(24)} ${text}`);
  const json = commands.map(({ name, aliases = [], usage, text }) => ({ name, aliases, usage, text }));
  if (word !== "") {
    const [{ aliases = [] } = { aliases: [] }] = commands;
    return { json, lines: [...lines, ...(aliases.length === 0 ? [] : [`aliases: ${aliases.join(", ")}`])] };
  }
  return {
    json,
    lines: [
      ...lines,
      "",
      "FILTER     terms that an event must contain, service|job|volume|task|agent|framework NAME, optionally followed by: if CONDITION",
      "CONDITION  an expression, such as: tasks.running >= 3 && leader == m1, or: service(shop/web).healthy < 2",
      `POSITION   ${POSITION_HELP}`,
      "An empty line repeats step, back, continue or reverse. Ctrl-C cancels a search. Ctrl-D exits.",
    ],
  };
}

const KINDS = ["service", "job", "volume", "queued", "task", "agent", "framework"];

/** Returns the completions and the word being completed, as readline expects them. */
export async function completeLine(
  session: DebugSession,
  line: string,
): Promise<readonly [string[], string]> {
  const word = /"[^"]*$|[\w.:/-]*$/.exec(line)?.[0] ?? "";
  const before = line.slice(0, line.length - word.length);
  const all = await candidates(session, before, word);
  return [
    all
      .filter((each) => each.startsWith(word) && isPlain(each))
      .map((each) => `${each}${each.endsWith(".") ? "" : " "}`),
    word,
  ];
}

/** Readline prints completions unescaped, so names with control characters are not offered. */
function isPlain(name: string): boolean {
  return escapeControls(name) === name;
}

async function candidates(session: DebugSession, before: string, word: string): Promise<readonly string[]> {
  if (before.trim() === "") return [...DEBUG_COMMANDS.map(({ name }) => name), "help", "quit"];
  const kind = /(\w+)[\s("']+$/.exec(before)?.[1] ?? "";
  if (KINDS.includes(kind)) return await objectNames(session, kind);
  const command = before.trim();
  if (command === "why")
    return (
      await Promise.all(["service", "job", "framework", "task"].map((each) => objectNames(session, each)))
    ).flat();
  const table = /^(\w+)\./.exec(word)?.[1] ?? "";
  if (Object.hasOwn(TABLES, table)) {
    const { states = [], columns = [] } = TABLES[table] ?? {};
    return [...states, ...columns].map((column) => `${table}.${column}`);
  }
  return EXPRESSION_NAMES;
}

async function objectNames({ history, at }: DebugSession, kind: string): Promise<readonly string[]> {
  const table = findTableBySingular(TABLES, kind);
  const column = ["name", "host"].find((each) => table?.columns.includes(each)) ?? "id";
  return await history.log.readState(at, (state) => [
    ...new Set([...(table?.rows(state) ?? [])].map((row) => quoted(String(row.cell(column))))),
  ]);
}

function quoted(name: string): string {
  return /\s/.test(name) ? `"${name}"` : name;
}
