// The debugger's commands. Each takes the rest of its input line and returns a result as both JSON and text.
import { TABLES } from "../../../host/log-tools/debug-views.ts";
import { diffPositions } from "./diff.ts";
import { markPosition } from "./manual-bisect.ts";
import {
  addBreakpoint,
  deleteBreakpoint,
  listBreakpoints,
  moveToIndex,
  runToBreakpoint,
  step,
} from "./navigate.ts";
import { bisectCondition, explainWaiting, exportEntries, listEvents, printValue } from "./queries.ts";
import {
  type DebugSession,
  parseBreakpoint,
  type Reply,
  requireExpression,
  resolvePosition,
  splitArguments,
} from "./session.ts";
import { showOverview, showTable } from "./tables.ts";

export interface DebugCommand {
  readonly name: string;
  /** Alternative names, mostly from gdb. */
  readonly aliases?: readonly string[];
  readonly usage: string;
  readonly text: string;
  /** Whether an empty line repeats the command. */
  readonly isRepeatable?: true;
  run(session: DebugSession, rest: string): Promise<Reply>;
}

export const DEBUG_COMMANDS: readonly DebugCommand[] = [
  {
    name: "step",
    aliases: ["s", "next", "n"],
    usage: "[N]",
    text: "move forward N entries (default 1)",
    isRepeatable: true,
    run: (session, rest) => step(session, 1, rest),
  },
  {
    name: "back",
    aliases: ["reverse-step", "rs", "prev"],
    usage: "[N]",
    text: "move back N entries (default 1)",
    isRepeatable: true,
    run: (session, rest) => step(session, -1, rest),
  },
  {
    name: "goto",
    aliases: ["g", "jump"],
    usage: "POSITION",
    text: "move to an entry (812, +10, -10, first, last) or a time (14:05, 10m)",
    run: async (session, rest) => await moveToIndex(session, await resolvePosition(session, rest.trim())),
  },
  {
    name: "continue",
    aliases: ["c"],
    usage: "[FILTER]",
    text: "run forward to the next match or breakpoint",
    isRepeatable: true,
    run: (session, rest) => runToBreakpoint(session, 1, rest),
  },
  {
    name: "reverse",
    aliases: ["reverse-continue", "rc"],
    usage: "[FILTER]",
    text: "run backward to the previous match or breakpoint",
    isRepeatable: true,
    run: (session, rest) => runToBreakpoint(session, -1, rest),
  },
  {
    name: "break",
    aliases: ["b"],
    usage: "[FILTER]",
    text: "set a breakpoint, or list the breakpoints",
    run: async (session, rest) =>
      rest.trim() === ""
        ? listBreakpoints(session)
        : addBreakpoint(session, await parseBreakpoint(session, rest)),
  },
  {
    name: "watch",
    aliases: ["w"],
    usage: "VALUE",
    text: "break when a value changes, such as: watch leader",
    run: async (session, rest) =>
      addBreakpoint(session, {
        text: `watch ${rest.trim()}`,
        events: null,
        condition: null,
        watched: requireExpression(session, rest),
      }),
  },
  {
    name: "delete",
    aliases: ["d"],
    usage: "[N]",
    text: "delete breakpoint N, or all breakpoints",
    run: async (session, rest) => deleteBreakpoint(session, rest.trim()),
  },
  {
    name: "show",
    aliases: ["info", "i"],
    usage: "[TABLE [TERM…]]",
    text: `show an overview, or a table: ${Object.keys(TABLES).join(", ")}`,
    run: (session, rest) =>
      rest.trim() === "" ? showOverview(session) : showTable(session, splitArguments(rest)),
  },
  {
    name: "print",
    aliases: ["p"],
    usage: "VALUE",
    text: 'print a value, such as tasks.running or service("shop/web").healthy',
    run: printValue,
  },
  {
    name: "why",
    usage: "NAME [RESOURCES]",
    text: "explain a service, job, task or framework; RESOURCES: cpus:1;mem:64",
    run: explainWaiting,
  },
  {
    name: "diff",
    usage: "[FROM [TO]]",
    text: "compare two positions, or show what the current entry changed",
    run: diffPositions,
  },
  {
    name: "list",
    aliases: ["l", "log"],
    usage: "[N] [FILTER]",
    text: "list the last N matching events up to the current position",
    run: listEvents,
  },
  {
    name: "bisect",
    usage: "CONDITION [from POSITION] [to POSITION]",
    text: "find the entry at which a condition changed",
    run: bisectCondition,
  },
  {
    name: "good",
    usage: "[POSITION]",
    text: "mark a position as good in a manual bisection",
    run: async (session, rest) => await markPosition(session, "good", await positionOrCurrent(session, rest)),
  },
  {
    name: "bad",
    usage: "[POSITION]",
    text: "mark a position as bad in a manual bisection",
    run: async (session, rest) => await markPosition(session, "bad", await positionOrCurrent(session, rest)),
  },
  {
    name: "export",
    usage: "FILE [FROM [TO]]",
    text: "save entries and the preceding state to a file for tepui debug",
    run: exportEntries,
  },
];

async function positionOrCurrent(session: DebugSession, rest: string): Promise<number> {
  return rest.trim() === "" ? session.at : await resolvePosition(session, rest.trim());
}

export const DEBUG_COMMANDS_HELP = DEBUG_COMMANDS.map(
  ({ name, usage, text }) => `  ${`${name} ${usage}`.padEnd(24)} ${text}`,
).join("\n");
