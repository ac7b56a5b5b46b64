// Generates the shim, a small /bin/sh script per task that outlives the agent. It forks a child that joins the task's
// cgroups, starts a new session and execs the command. The shim then waits and writes the exit code to a file. It stays
// outside the cgroups, so the task's memory limit does not apply to it, and it keeps the agent's user, so the task
// cannot kill it. Most tasks get the cheaper shim of perl-shim.ts instead, if the host has Perl.
import type { TerminalSize } from "../../runtime.ts";
import type { Account } from "../accounts.ts";
import { pipeLines } from "./output-pipes.ts";

export interface ShimOptions extends CommandOptions {
  /** Identifies the task in the shim's messages to the agent. */
  readonly id: string;
  /** The task's state directory, where the script writes `started` and `exit`. */
  readonly dir: string;
  readonly cgroups: readonly string[];
  /** The shim's stdout and stderr are files, which reopening would truncate, or sockets, which cannot be reopened. */
  readonly pipesOutput: boolean;
  /** Gets the shim's working directory only now, when root has opened the output files in it. */
  readonly sandboxOwner?: Account | undefined;
}

/** The settings with which a shell execs the command. */
export interface CommandOptions {
  /** Absolute path of setsid(1). */
  readonly setsid: string;
  /** Applies only to the command. Its shim keeps the agent's value, in order to outlive it and record the exit. */
  readonly oomScoreAdj: number;
  /** Command prefix that enters the container's network; absent for the host network. */
  readonly network?: readonly string[];
  /** Absolute path of setpriv(1) and the user to switch to; absent to keep the agent's user. */
  readonly runAs?: { readonly setpriv: string; readonly account: Account };
  /** With `runAs`: setuid programs gain no privileges. */
  readonly noNewPrivileges?: boolean;
  /** Command prefix that sets rlimits; empty for none. */
  readonly rlimitPrefix?: readonly string[];
  /** Absolute path of env(1). */
  readonly env: string;
  readonly environment: Readonly<Record<string, string>>;
  /** The program's absolute path and its arguments. */
  readonly argv: readonly string[];
  /** Set if stdin is a terminal, which becomes the session's controlling terminal. */
  readonly terminal?: TerminalSize;
}

/** Exit code of a shim that could not start the command. */
export const SHIM_FAILED_CODE = 125;
/** File descriptor on which the shim reports "ready" and "ended". */
export const SHIM_STATUS_FD = 3;

/** Variables that a shell sets or protects itself. env(1) sets them after the shell has been replaced. */
const SHELL_NAMES = new Set(["_", "BASHOPTS", "EUID", "OLDPWD", "PPID", "PWD", "SHELLOPTS", "SHLVL", "UID"]);
/** Variables that make libc load code. They must not reach the helper programs, which run as the agent's user. */
const LIBRARY_NAME = /^(LD_.*|GLIBC_TUNABLES|GCONV_PATH|LOCPATH)$/;
const PLAIN_NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;

/**
 * A shell function that takes the fields of the command's /proc/<pid>/stat and prints two shortened stat lines, for the
 * command and the shim. Shells read one byte at a time (0.5 ms per line), so the lines, which the shim reads back, are
 * kept short, and the shim's own stat is not read. The command's start time serves as an upper bound for the shim's.
 */
const RECORD_FUNCTION = `record() { echo "$1 $2 $3 $4 $5 $6${" 0".repeat(15)} \${22}"; echo "$$ (sh) S${" 0".repeat(18)} \${22}"; }`;

/** Returns the script. All values are quoted; the caller must have rejected NUL bytes. */
export function shimScript(options: ShimOptions): string {
  const started = quote(`${options.dir}/started`);
  const exit = quote(`${options.dir}/exit`);
  const owner = options.sandboxOwner;
  return [
    "trap : HUP INT PIPE TERM",
    ...(options.pipesOutput ? pipeLines(quote(options.dir)) : []),
    RECORD_FUNCTION,
    "unset OLDPWD PWD SHLVL",
    "(",
    `read -r self </proc/self/stat || exit ${SHIM_FAILED_CODE}`,
    `record $self >${started} || exit ${SHIM_FAILED_CODE}`,
    ...(owner === undefined ? [] : [`chown ${owner.uid}:${owner.gid} . || exit ${SHIM_FAILED_CODE}`]),
    ...confinementLines(options),
    // The agent may have exited in the meantime.
    `trap '' PIPE`,
    `{ echo "ready ${options.id}" >&${SHIM_STATUS_FD}; } 2>/dev/null`,
    `trap - PIPE`,
    `exec ${SHIM_STATUS_FD}>&-`,
    ...terminalLines(options),
    "unset self",
    ...commandLines(options),
    ")",
    "code=$?",
    // Lets the copiers finish while the exit is recorded.
    ...(options.pipesOutput ? ["exec >/dev/null 2>&1"] : []),
    `read -r pid rest <${started} && kill -s KILL -- "-$pid" 2>/dev/null`,
    `printf '%03d\\n' "$code" 1<>${exit}`,
    `{ echo "ended ${options.id} $code" >&${SHIM_STATUS_FD}; } 2>/dev/null`,
    "",
  ].join("\n");
}

/** Returns the lines that set the shell's OOM score and move it into the cgroups. */
export function confinementLines({
  oomScoreAdj,
  cgroups,
}: Pick<ShimOptions, "oomScoreAdj" | "cgroups">): readonly string[] {
  return [
    // Some sandboxes reject the write, which must not fail the launch.
    `{ echo ${oomScoreAdj} >/proc/self/oom_score_adj; } 2>/dev/null`,
    ...cgroups.map(joinLine),
  ];
}

/**
 * Moving a process takes a global lock, which waits for an RCU grace period and meanwhile blocks all changes of cgroups. A
 * thread that moves itself needs no such lock. Only cgroup v1 allows that, through `tasks`.
 */
function joinLine(cgroup: string): string {
  const [threads, processes] = [quote(`${cgroup}/tasks`), quote(`${cgroup}/cgroup.procs`)];
  return `if [ -f ${threads} ]; then echo 0 >${threads}; else echo 0 >${processes}; fi || exit ${SHIM_FAILED_CODE}`;
}

/**
 * Returns the lines that export the environment and exec the command.
 * @param before unquoted shell words to prepend to the command
 */
export function commandLines(options: CommandOptions, before: readonly string[] = []): readonly string[] {
  const setsid = options.terminal === undefined ? [options.setsid] : [options.setsid, "--ctty"];
  return [
    ...exportedVariables(options).map(([name, value]) => `export ${name}=${quote(value)}`),
    ["exec", ...before, ...[...setsid, ...execChain(options)].map(quote)].join(" "),
  ];
}

/** The variables that the exec chain inherits. It sets the others itself. */
export function exportedVariables({ environment }: CommandOptions): readonly (readonly [string, string])[] {
  return Object.entries(environment).filter(([name]) => isPlain(name));
}

/** Some programs reopen the terminal by its path, which only its owner may do. */
function terminalLines({ terminal, runAs }: Pick<ShimOptions, "terminal" | "runAs">): string[] {
  if (terminal === undefined) return [];
  const size = `stty rows ${terminal.rows} cols ${terminal.columns}`;
  return runAs === undefined ? [size] : [size, `chown ${runAs.account.uid} /dev/stdin`];
}

/** The exec chain: each helper program applies one setting and execs the next, ending with the command. */
export function execChain(options: CommandOptions): string[] {
  const runAs =
    options.runAs === undefined
      ? []
      : setprivLine(options.runAs.setpriv, options.runAs.account, options.noNewPrivileges);
  const reserved = Object.entries(options.environment).filter(([name]) => !isPlain(name));
  const env =
    reserved.length === 0 ? [] : [options.env, ...reserved.map(([name, value]) => `${name}=${value}`)];
  const prefix = [...(options.network ?? []), ...(options.rlimitPrefix ?? [])];
  return [...prefix, ...runAs, ...env, ...options.argv];
}

function setprivLine(setpriv: string, account: Account, noNewPrivileges = false): string[] {
  const groups = account.groups.length === 0 ? "--clear-groups" : `--groups=${account.groups.join(",")}`;
  return [
    setpriv,
    `--reuid=${account.uid}`,
    `--regid=${account.gid}`,
    groups,
    ...(noNewPrivileges ? ["--no-new-privs"] : []),
    "--",
  ];
}

function isPlain(name: string): boolean {
  return PLAIN_NAME.test(name) && !SHELL_NAMES.has(name) && !LIBRARY_NAME.test(name);
}

/** Quotes a string as a single literal shell word. */
export function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
