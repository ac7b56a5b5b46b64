// Signals all processes of a task: its process group, its session and the members of its cgroups.
import { delay } from "../../../kernel/concurrency/timers.ts";
import type { Clock } from "../../../kernel/ports.ts";
import { cgroupPids } from "../cgroups/cgroups.ts";
import { SETTLE_POLL_MS, SETTLE_ROUNDS } from "../limits.ts";
import { type ProcessIdentity, type ProcessTable, readStat, sendSignal } from "../proc.ts";

export interface TaskProcesses {
  /** Its PID is also the session ID. */
  readonly command: ProcessIdentity;
  readonly cgroups: readonly string[];
  /** Finds session members that have left the task's cgroups; null to skip them. */
  readonly table: ProcessTable | null;
}

/**
 * Sends SIGTERM to every process. If the command is still in its cgroup, this skips the /proc scan for processes that
 * have left the cgroup; those are killed when the command exits.
 */
export async function terminateTask(task: TaskProcesses): Promise<void> {
  const inCgroup = await cgroupPids(task.cgroups.slice(0, 1));
  sendSignal(inCgroup.includes(task.command.pid) ? inCgroup : await membersOf(task), "SIGTERM");
}

/** Repeats until no process is left, because a process may fork between the scan and the signal. */
export async function killTask(task: TaskProcesses, clock: Clock): Promise<boolean> {
  for (let round = 0; round < SETTLE_ROUNDS; round++) {
    const members = await membersOf(task);
    if (members.length === 0) return true;
    sendSignal(members, "SIGKILL");
    await delay(clock, SETTLE_POLL_MS);
  }
  return false;
}

/** Runs the slow /proc scan first, because PIDs read before it could have been reused by the time it finishes. */
async function membersOf(task: TaskProcesses): Promise<readonly number[]> {
  const inSession = await sessionPids(task);
  return [...new Set([...(await cgroupPids(task.cgroups)), ...inSession])];
}

/**
 * The kernel does not reuse a PID while it is a session ID. If the PID now belongs to another process, the command's
 * session has ended and the members found are unrelated.
 */
async function sessionPids({ command, table }: TaskProcesses): Promise<readonly number[]> {
  const members = ((await table?.sessionMembers(command.pid, command.startTicks)) ?? []).map(
    ({ pid }) => pid,
  );
  const leader = await readStat(command.pid);
  if (leader !== undefined && leader.startTicks !== command.startTicks) return [];
  // Between fork and setsid the command is not yet in its session.
  return leader === undefined || leader.state === "Z" ? members : [command.pid, ...members];
}
