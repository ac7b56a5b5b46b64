// Reads process information from /proc. PIDs are reused, so a process is identified by its PID and start time, within
// one boot.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { uptime } from "node:os";
import { setImmediate as nextTick, setTimeout as pause } from "node:timers/promises";
import { unless, unlessFailed } from "../expected-errors.ts";

/** Minimum interval between scans of /proc, so that a thousand tasks exiting together share a few scans. */
const SCAN_INTERVAL_MS_MIN = 100;
/** The interval is also at least this multiple of the previous scan's CPU time. */
const SCAN_INTERVAL_FACTOR = 2;
/** Processes read per event-loop tick, which takes a few milliseconds. */
const STATS_PER_TICK = 200;
/** The kernel's PID counter cannot complete a cycle within this time. */
const NEW_SESSION_SECONDS_MAX = 2;
/** If more PIDs have been allocated since a session began, a shared scan is cheaper than trying each. */
const NEW_SESSION_PIDS_MAX = 500;
/** The unit of start times; the same on every Linux that Node supports. */
const TICKS_PER_SECOND = 100;

export interface ProcessIdentity {
  readonly pid: number;
  /** Start time in clock ticks since boot: field 22 of proc_pid_stat(5). */
  readonly startTicks: string;
}

export interface ProcessStat extends ProcessIdentity {
  /** One letter. `Z` (zombie) and `X` (dead) mean that the process has exited. */
  readonly state: string;
  /** The parent's PID. */
  readonly parent: number;
  readonly processGroup: number;
  readonly session: number;
}

/**
 * Parses a /proc/<pid>/stat line; returns undefined if it is malformed. The command name may contain spaces and
 * parentheses.
 */
export function parseStat(line: string): ProcessStat | undefined {
  const close = line.lastIndexOf(")");
  const pid = Number.parseInt(line, 10);
  const fields = line.slice(close + 2).split(" ");
  const [state, parent, processGroup, session] = fields;
  const startTicks = fields[19];
  if (close < 0 || !Number.isInteger(pid) || state === undefined || startTicks === undefined)
    return undefined;
  return {
    pid,
    state,
    startTicks,
    parent: Number(parent),
    processGroup: Number(processGroup),
    session: Number(session),
  };
}

/** Returns undefined if the process does not exist. An existence check is cheaper than an exception. */
export async function readStat(pid: number): Promise<ProcessStat | undefined> {
  return existsSync(`/proc/${pid}`) ? statOf(pid) : undefined;
}

/**
 * Synchronous: /proc is in kernel memory, and an asynchronous read costs 20 times as much. Node reads UTF-8 in one step
 * and other encodings in five.
 */
function statOf(pid: number): ProcessStat | undefined {
  return unlessFailed(() => parseStat(readFileSync(`/proc/${pid}/stat`, "utf8")));
}

/** Whether a process with this PID exists, including a zombie. Costs one system call. */
export function pidExists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

/** Ignores processes that no longer exist. */
export function sendSignal(pids: readonly number[], signal: "SIGTERM" | "SIGKILL" | number): void {
  for (const pid of pids) unless(["ESRCH"], () => process.kill(pid, signal));
}

/** Whether this exact process is still running. A zombie counts as exited. */
export async function isAlive(identity: ProcessIdentity): Promise<boolean> {
  const found = await readStat(identity.pid);
  return found !== undefined && found.startTicks === identity.startTicks && !hasExited(found);
}

/** Whether the process belongs to the container, in either runtime, judging by its environment and cgroup. */
export async function belongsToContainer(pid: number, id: string): Promise<boolean> {
  if (pid <= 0) return false;
  const texts = ["environ", "cgroup"].map((name) =>
    readFile(`/proc/${pid}/${name}`, "latin1").catch(() => ""),
  );
  return (await Promise.all(texts)).some((text) => text.includes(id));
}

/**
 * Scans the host's processes once for all concurrent callers. Otherwise a thousand tasks exiting together would each
 * scan all processes.
 */
export class ProcessTable {
  /** The next scan's result, by session ID. */
  #next: Promise<ReadonlyMap<number, readonly ProcessStat[]>> | null = null;
  #last: Promise<unknown> = Promise.resolve();
  readonly #canSkip: (pid: number) => boolean;

  /** @param canSkip whether a process is known not to be in any queried session */
  constructor(canSkip: (pid: number) => boolean = () => false) {
    this.#canSkip = canSkip;
  }

  /**
   * Returns the session's live processes as of some time after this call.
   * @param startTicks the start time of the session's leader; with it, a new session does not wait for a scan
   */
  async sessionMembers(session: number, startTicks?: string): Promise<readonly ProcessStat[]> {
    const isNew = startTicks !== undefined && hasJustStarted(startTicks);
    const members = isNew ? membersOfNewSession(session, this.#canSkip) : undefined;
    if (members !== undefined) return members;
    this.#next ??= this.#last.then(() => this.#scan());
    return (await this.#next).get(session) ?? [];
  }

  #scan(): Promise<ReadonlyMap<number, readonly ProcessStat[]>> {
    this.#next = null;
    const scan = liveProcesses(this.#canSkip);
    // Callers that arrive in the meantime share the next scan.
    this.#last = scan
      .catch(() => ({ busyMs: 0 }))
      .then(({ busyMs }) => Math.max(SCAN_INTERVAL_MS_MIN, SCAN_INTERVAL_FACTOR * busyMs))
      .then((delayMs) => pause(delayMs, undefined, { ref: false }));
    return scan.then(({ live }) => Map.groupBy(live, ({ session }) => session));
  }
}

function hasJustStarted(startTicks: string): boolean {
  return Math.abs(uptime() - Number(startTicks) / TICKS_PER_SECOND) <= NEW_SESSION_SECONDS_MAX;
}

/**
 * A process can only inherit a session, so the members have the PIDs that were allocated since the leader's. The counter is
 * read again at the end, because a member may fork and exit meanwhile.
 * @returns undefined if that range is unknown or too large
 */
function membersOfNewSession(
  session: number,
  canSkip: (pid: number) => boolean,
): readonly ProcessStat[] | undefined {
  const members: ProcessStat[] = [];
  let pid = session;
  for (let last = lastPid(); last >= session && last - session < NEW_SESSION_PIDS_MAX; last = lastPid()) {
    if (pid > last) return members;
    for (; pid <= last; pid++) {
      const stat = canSkip(pid) || !existsSync(`/proc/${pid}`) ? undefined : statOf(pid);
      if (stat?.session === session && !hasExited(stat)) members.push(stat);
    }
  }
  return undefined;
}

/** The PID that was allocated last, or 0 if the kernel does not tell. */
function lastPid(): number {
  return unlessFailed(() => Number(readFileSync("/proc/sys/kernel/ns_last_pid", "utf8"))) ?? 0;
}

export async function processIds(): Promise<readonly number[]> {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
}

/**
 * All command line arguments of all running processes. A script's path appears in those of its interpreter and its
 * launcher.
 */
export async function runningArguments(): Promise<ReadonlySet<string>> {
  const read = (pid: number) => readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
  const lines = await Promise.all((await processIds()).map(read));
  return new Set(lines.flatMap((line) => line.split(/\0+/)));
}

/** @returns also the CPU time of the scan, without the other work that the event loop did meanwhile */
async function liveProcesses(
  canSkip: (pid: number) => boolean,
): Promise<{ readonly live: readonly ProcessStat[]; readonly busyMs: number }> {
  const live: ProcessStat[] = [];
  const ids = (await processIds()).filter((pid) => !canSkip(pid));
  let busyMs = 0;
  for (let at = 0; at < ids.length; at += STATS_PER_TICK) {
    await nextTick();
    const before = process.cpuUsage();
    for (const stat of ids.slice(at, at + STATS_PER_TICK).map(statOf))
      if (stat !== undefined && !hasExited(stat)) live.push(stat);
    const { user, system } = process.cpuUsage(before);
    busyMs += (user + system) / 1_000;
  }
  return { live, busyMs };
}

/** Changes with every boot. */
export async function readBootId(): Promise<string> {
  return (await readFile("/proc/sys/kernel/random/boot_id", "latin1")).trim();
}

function hasExited(stat: ProcessStat): boolean {
  return stat.state === "Z" || stat.state === "X";
}
