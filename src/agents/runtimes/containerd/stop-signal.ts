// Delivers the stop signal of a DOCKER container. It goes to process 1 only, as in Docker, with two exceptions in which
// that would stop nothing: the shell of a task's command does not forward signals, and the kernel discards a signal
// for which process 1 has no handler (pid_namespaces(7)).
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { unlessFailed } from "../../expected-errors.ts";
import { pidExists, sendSignal } from "../proc.ts";

const SIGINT = 2;
const SIGKILL = 9;
const SIGTERM = 15;
const SHELLS: ReadonlySet<string> = new Set(["sh", "ash", "bash", "dash"]);

export interface StopPlan {
  readonly signal: number;
  /** The container was started with `/bin/sh -c` and the task's command. */
  readonly isShellCommand: boolean;
}

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly isShell: boolean;
  /** Signal masks, in which bit 0 is signal 1. */
  readonly handled: bigint;
  readonly ignored: bigint;
}

/**
 * @param pid the host PID of process 1
 * @param members all processes of the container
 * @returns a function that tells whether a process may still be acting on the signal
 */
export function sendStopSignal(pid: number, members: readonly number[], plan: StopPlan): () => boolean {
  const init = members.includes(pid) ? inspect(pid) : undefined;
  if (init === undefined) return () => true;
  const { signal, isShellCommand } = plan;
  if (!(isShellCommand && init.isShell) && handles(init, signal)) {
    sendSignal([pid], signal);
    return () => true;
  }
  // Listed before any signal is sent, so that the commands of a shell's trap are not among them.
  const others = members.flatMap((member) => (member === pid ? [] : (inspect(member) ?? [])));
  const commands = commandsOf(init, others);
  for (const process of [init, ...commands]) sendSignal([process.pid], signalFor(process, signal));
  const isAware = handles(init, signalFor(init, signal)) || includes(init.ignored, SIGTERM);
  return () => isAware || commands.some((process) => pidExists(process.pid));
}

/** The children of a process, and those of the shells among them. A server's workers are left to the server. */
function commandsOf(parent: Process, all: readonly Process[]): readonly Process[] {
  return all
    .filter((process) => process.parent === parent.pid)
    .flatMap((child) => (child.isShell ? [child, ...commandsOf(child, all)] : [child]));
}

/** SIGTERM replaces a stop signal that the process would ignore or dump core on. A shell always catches SIGINT. */
function signalFor(process: Process, signal: number): number {
  return handles(process, signal) && !(process.isShell && signal === SIGINT) ? signal : SIGTERM;
}

function handles({ handled }: Process, signal: number): boolean {
  return signal === SIGKILL || includes(handled, signal);
}

function includes(mask: bigint, signal: number): boolean {
  return ((mask >> BigInt(signal - 1)) & 1n) === 1n;
}

/** Returns undefined if the process has exited. The fields are those of proc_pid_status(5). */
function inspect(pid: number): Process | undefined {
  const read = (name: string) => readFileSync(`/proc/${pid}/${name}`, "utf8");
  try {
    const status = read("status");
    const field = (name: string) => new RegExp(`^${name}:\\s*(\\w+)`, "m").exec(status)?.[1] ?? "0";
    const mask = (name: string) => BigInt(`0x${field(name)}`);
    const isShell = SHELLS.has(basename(read("cmdline").split("\0", 1)[0] ?? ""));
    // A shell blocks signals only briefly. Other programs block the signals that they read from a descriptor.
    const awaited = isShell ? 0n : mayBeInSigwait(pid) ? -1n : mask("SigBlk");
    const handled = mask("SigCgt") | awaited;
    return { pid, parent: Number(field("PPid")), isShell, handled, ignored: mask("SigIgn") };
  } catch {
    return undefined;
  }
}

/** A process in sigtimedwait(2), such as tini, shows the signals that it waits for in none of its masks. */
function mayBeInSigwait(pid: number): boolean {
  return unlessFailed(() => /^0?$|sigtimedwait/.test(readFileSync(`/proc/${pid}/wchan`, "utf8"))) ?? true;
}
