// Generates the shim, a small /bin/sh script per task that outlives the agent. It forks a child that joins the task's
// cgroups, starts a new session and execs the command. The shim then waits and writes the exit code to a file. It stays
// outside the cgroups, so the task's memory limit does not apply to it, and it keeps the agent's user, so the task
// cannot kill it. Most tasks get the cheaper shim of perl-shim.ts instead, if the host has Perl.
import { readFileSync } from "node:fs";
import { INHERITED_UMASK } from "../../../files/umask.ts";
import type { TerminalSize } from "../../runtime.ts";
import type { Account } from "../accounts.ts";
import { COPY_FUNCTIONS } from "../copy-functions.ts";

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
  /** The program, as `findCommand` returns it, and its arguments. */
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

const SHIM = readFileSync(new URL("./scripts/shim.sh", import.meta.url), "utf8");
/** What both a shim and the helper shell of short commands need. */
export const SHELL_PRELUDE = `SHIM_FAILED_CODE=${SHIM_FAILED_CODE}
${readFileSync(new URL("./scripts/confine.sh", import.meta.url), "utf8")}`;

/** Returns the script. All values are quoted; the caller must have rejected NUL bytes. */
export function shimScript(options: ShimOptions): string {
  const { sandboxOwner, terminal } = options;
  const variables = {
    ID: options.id,
    DIR: options.dir,
    PIPES_OUTPUT: options.pipesOutput,
    SANDBOX_OWNER: sandboxOwner && `${sandboxOwner.uid}:${sandboxOwner.gid}`,
    TERMINAL_ROWS: terminal?.rows,
    TERMINAL_COLUMNS: terminal?.columns,
    TERMINAL_OWNER: terminal && options.runAs?.account.uid,
  };
  return [
    COPY_FUNCTIONS,
    SHELL_PRELUDE,
    ...Object.entries(variables).map(([name, value = ""]) => `${name}=${quote(`${value}`)}`),
    `set -- ${options.oomScoreAdj} ${options.cgroups.map(quote).join(" ")}`,
    "exec_command() {",
    ...commandLines(options),
    "}",
    SHIM,
  ].join("\n");
}

/**
 * Returns the lines that export the environment and exec the command.
 * @param before unquoted shell words to prepend to the command
 */
export function commandLines(options: CommandOptions, before: readonly string[] = []): readonly string[] {
  const setsid = options.terminal === undefined ? [options.setsid] : [options.setsid, "--ctty"];
  return [
    `umask ${INHERITED_UMASK.toString(8)}`,
    ...exportedVariables(options).map(([name, value]) => `export ${name}=${quote(value)}`),
    ["exec", ...before, ...[...setsid, ...execChain(options)].map(quote)].join(" "),
  ];
}

/** The variables that the exec chain inherits. It sets the others itself. */
export function exportedVariables({ environment }: CommandOptions): readonly (readonly [string, string])[] {
  return Object.entries(environment).filter(([name]) => isPlain(name));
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

export function setprivLine(setpriv: string, account: Account, noNewPrivileges = false): string[] {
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
