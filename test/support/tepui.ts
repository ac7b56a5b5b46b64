// Runs the `tepui` command as a child process and captures its output and exit status.
import { type ChildProcess, spawn } from "node:child_process";
import { TEPUI_COMMAND } from "./cluster.ts";

export interface CommandResult {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunningCommand {
  readonly child: ChildProcess;
  /** The output so far. */
  stdout(): string;
  stderr(): string;
  readonly ended: Promise<CommandResult>;
}

export interface TepuiOptions {
  /** Added to the test's environment, from which TEPUI_ variables are removed. */
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** Command prefix, for example to enter a network namespace. */
  readonly inside?: readonly string[];
  /** The program and arguments that run `tepui`. */
  readonly command?: readonly string[];
}

export function startTepui(args: readonly string[], options: TepuiOptions = {}): RunningCommand {
  const [program = "", ...prefixArgs] = [...(options.inside ?? []), ...(options.command ?? TEPUI_COMMAND)];
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("TEPUI_"));
  const child = spawn(program, [...prefixArgs, ...args], {
    env: { ...Object.fromEntries(inherited), ...options.env },
    stdio: ["ignore", "pipe", "pipe"],
    ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
  });
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
  });
  const ended = new Promise<CommandResult>((resolve) => {
    child.once("close", (code, signal) => resolve({ code, signal, stdout, stderr }));
  });
  return { child, stdout: () => stdout, stderr: () => stderr, ended };
}

export function tepui(args: readonly string[], options: TepuiOptions = {}): Promise<CommandResult> {
  return startTepui(args, options).ended;
}
