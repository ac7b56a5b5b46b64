// Dispatches a debugger input line to its command, and provides help and tab completion.
import { TABLES, tableOf } from "../debugger/index.ts";
import { nearestOf } from "../kernel/nearest.ts";
import { ORDERS, type Order } from "./debug-orders.ts";
import { MOMENTS, type Reply, type Session } from "./debug-session.ts";
import { NAMES } from "./debug-tables.ts";
import { visible } from "./terminal.ts";

export async function carryOut(session: Session, line: string): Promise<Reply> {
  const [, word = "", rest = ""] = /^\s*(\S+)\s*(.*)$/s.exec(line) ?? [];
  if (word === "help" || word === "h" || word === "?") return helpReply(rest.trim());
  return await orderOf(word).run(session, rest);
}

/** Finds a command by name, alias or unique prefix. @throws Error with a suggestion */
export function orderOf(word: string): Order {
  const exact = ORDERS.find(({ name, aliases = [] }) => name === word || aliases.includes(word));
  if (exact !== undefined) return exact;
  const begun = ORDERS.filter(({ name }) => name.startsWith(word));
  const [only, another] = begun;
  if (only !== undefined && another === undefined) return only;
  if (another !== undefined)
    throw new Error(`"${word}" is ambiguous: ${begun.map(({ name }) => name).join(" or ")}`);
  const near = nearestOf(
    word,
    ORDERS.map(({ name }) => name),
  );
  throw new Error(
    `unknown command "${word}"; ${near === null ? 'type "help" for a list' : `did you mean ${near}?`}`,
  );
}

function helpReply(word: string): Reply {
  const orders = word === "" ? ORDERS : [orderOf(word)];
  const lines = orders.map(({ name, usage, text }) => `${`${name} ${usage}`.padEnd(24)} ${text}`);
  const json = orders.map(({ name, aliases = [], usage, text }) => ({ name, aliases, usage, text }));
  if (word !== "") {
    const [{ aliases = [] } = { aliases: [] }] = orders;
    return { json, lines: [...lines, ...(aliases.length === 0 ? [] : [`aliases: ${aliases.join(", ")}`])] };
  }
  return {
    json,
    lines: [
      ...lines,
      "",
      "FILTER     terms that an event must contain, task NAME, agent NAME, framework NAME, optionally followed by: if CONDITION",
      "CONDITION  an expression, such as: tasks.running >= 3 && leader == m1, or: tasks[framework == pi].failed > 0",
      `POSITION   ${MOMENTS}`,
      "An empty line repeats step, back, continue or reverse. Ctrl-C cancels a search. Ctrl-D exits.",
    ],
  };
}

const KINDS = ["task", "agent", "framework"];

/** Returns the completions and the word being completed, as readline expects them. */
export async function completionsOf(session: Session, line: string): Promise<readonly [string[], string]> {
  const word = /"[^"]*$|[\w.:-]*$/.exec(line)?.[0] ?? "";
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
  return visible(name) === name;
}

async function candidates(session: Session, before: string, word: string): Promise<readonly string[]> {
  if (before.trim() === "") return [...ORDERS.map(({ name }) => name), "help", "quit"];
  const one = /(\w+)[\s("']+$/.exec(before)?.[1] ?? "";
  if (KINDS.includes(one)) return await namesOf(session, one);
  const order = before.trim();
  if (order === "why")
    return (await Promise.all(["framework", "task"].map((each) => namesOf(session, each)))).flat();
  const table = /^(\w+)\./.exec(word)?.[1] ?? "";
  if (Object.hasOwn(TABLES, table)) {
    const { states = [], columns = [] } = TABLES[table] ?? {};
    return [...states, ...columns].map((column) => `${table}.${column}`);
  }
  return NAMES;
}

async function namesOf({ history, at }: Session, one: string): Promise<readonly string[]> {
  const table = tableOf(one);
  const column = ["name", "host"].find((each) => table?.columns.includes(each)) ?? "id";
  return await history.past.look(at, (state) => [
    ...new Set([...(table?.rows(state) ?? [])].map((row) => quoted(String(row.cell(column))))),
  ]);
}

function quoted(name: string): string {
  return /\s/.test(name) ? `"${name}"` : name;
}
