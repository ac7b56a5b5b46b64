// GET /containers/:id/top. Docker runs ps(1) with the client's arguments; this supports its common formats.

import type { ContainerProcess } from "../../../contract/container-control.ts";
import { listProcesses } from "../../sdk/agent/index.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { Call, Reply } from "../http/route.ts";
import { findContainerOrTask } from "../swarm/containers/lookup.ts";
import { askAgent } from "./ask-agent.ts";

type Column = readonly [title: string, render: (process: ContainerProcess, nowMs: number) => string | number];

const DAY_SECONDS = 86_400;

const user: Column[1] = ({ uid }) => (uid === 0 ? "root" : uid);
const commandLine: Column[1] = ({ argv, name }) => (argv.length === 0 ? `[${name}]` : argv.join(" "));
const startTime: Column[1] = ({ ageSeconds }, nowMs) => {
  const time = new Date(nowMs - ageSeconds * 1_000).toISOString();
  return ageSeconds < DAY_SECONDS ? time.slice(11, 16) : time.slice(0, 10);
};

/** By the keywords of `ps -o`. */
const COLUMNS = new Map<string, Column>([
  ["pid", ["PID", ({ pid }) => pid]],
  ["ppid", ["PPID", ({ parent }) => parent]],
  ["uid", ["UID", ({ uid }) => uid]],
  ["user", ["USER", user]],
  ["c", ["C", (process) => Math.floor(cpuPercent(process))]],
  ["pcpu", ["%CPU", (process) => cpuPercent(process).toFixed(1)]],
  ["pmem", ["%MEM", ({ memoryShare }) => (memoryShare * 100).toFixed(1)]],
  ["vsz", ["VSZ", ({ virtualBytes }) => Math.round(virtualBytes / 1_024)]],
  ["rss", ["RSS", ({ residentBytes }) => Math.round(residentBytes / 1_024)]],
  ["tty", ["TTY", ({ terminal }) => terminal ?? "?"]],
  ["stat", ["STAT", ({ state }) => state]],
  ["stime", ["STIME", startTime]],
  ["start", ["START", startTime]],
  ["etime", ["ELAPSED", ({ ageSeconds }) => clock(ageSeconds).replace(/^00:/, "")]],
  ["time", ["TIME", ({ cpuSeconds }) => clock(cpuSeconds)]],
  ["bsdtime", ["TIME", ({ cpuSeconds }) => `${Math.floor(cpuSeconds / 60)}:${clock(cpuSeconds).slice(-2)}`]],
  ["comm", ["COMMAND", ({ name }) => name]],
  ["args", ["COMMAND", commandLine]],
  ["command", ["COMMAND", commandLine]],
  ["cmd", ["CMD", commandLine]],
]);

const FULL_FORMAT = "user=UID,pid,ppid,c,stime,tty,time,cmd";
const USER_FORMAT = "user,pid,pcpu,pmem,vsz,rss,tty,stat,start,bsdtime,args";
const SHORT_FORMAT = "pid,tty,time,comm=CMD";

export async function top(call: Call): Promise<Reply> {
  const { engine, query } = call;
  const container = await findContainerOrTask(call, "change");
  const columns = columnsOf(query.get("ps_args")?.trim() || "-ef");
  const processes = await askAgent(engine, container, listProcesses);
  if (processes === undefined) throw new EngineError(409, `container ${container.id} is not running`);
  const now = engine.clock.wallMs();
  const Processes = processes.map((process) => columns.map(([, render]) => String(render(process, now))));
  return { status: 200, body: { Titles: columns.map(([title]) => title), Processes } };
}

/** Options that select processes or widen the output have no effect, because all processes are listed in full. */
function columnsOf(args: string): readonly Column[] {
  const [, letters, list] = /^([-aAexwfu\s]*)(?:o\s*(\S+))?$/.exec(args) ?? [];
  if (letters === undefined) throw unsupported(`ps_args ${JSON.stringify(args)}`);
  const format =
    list ?? (letters.includes("u") ? USER_FORMAT : letters.includes("f") ? FULL_FORMAT : SHORT_FORMAT);
  return format.split(",").map((item) => {
    const [keyword = "", title] = item.split("=");
    const column = COLUMNS.get(keyword.toLowerCase().replace("%", "p"));
    if (column === undefined) throw unsupported(`the ps column ${JSON.stringify(keyword)}`);
    return [title ?? column[0], column[1]];
  });
}

function unsupported(what: string): EngineError {
  return invalid(`${what} is not supported: use -ef, aux, or -o with ${[...COLUMNS.keys()].join(",")}`);
}

function cpuPercent({ cpuSeconds, ageSeconds }: ContainerProcess): number {
  return ageSeconds > 0 ? (100 * cpuSeconds) / ageSeconds : 0;
}

/** `[DAYS-]HH:MM:SS` */
function clock(seconds: number): string {
  const days = Math.floor(seconds / DAY_SECONDS);
  return `${days > 0 ? `${days}-` : ""}${new Date(seconds * 1_000).toISOString().slice(11, 19)}`;
}
