// `tepui exec`: runs a command in a task's container, like `docker exec`.

import { Command, InvalidArgumentError } from "commander";
import type { CommandInfo } from "../../../contract/types.ts";
import { EXIT, toShellExitCode } from "../../../host/exit-codes.ts";
import { clusterTarget } from "../../client/masters.ts";
import { assertNotPod } from "../../client/pod-tasks.ts";
import { fetchTasks } from "../../client/tasks.ts";
import { type OperatorFlags, plainSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { repeatable, type Setting, withSettings } from "../../flags/settings.ts";
import { startSession } from "./container-session.ts";
import { assertTerminal, windowSize, withLocalTerminal } from "./local-terminal.ts";
import { findInstance } from "./ready-instance.ts";

export interface SessionFlags {
  readonly interactive?: boolean;
  readonly tty?: boolean;
  readonly env?: readonly string[];
  readonly user?: string;
}

type ExecFlags = SessionFlags & OperatorFlags & { readonly workdir?: string };

export const sessionSettings = [
  { flags: "-i, --interactive", description: "forward standard input" },
  { flags: "-t, --tty", description: "allocate a pseudo-terminal" },
] as const satisfies readonly Setting[];

export function execCommand(): Command {
  const command = new Command("exec")
    .description("Run a command in the container of a running task.")
    .argument(
      "<task>",
      "task ID or name, a unique part of either, or a service, of which a ready instance is chosen",
    )
    .argument("<command...>", "program and its arguments")
    .passThroughOptions();
  return withNamespace(
    withSettings(command, [
      ...sessionSettings,
      {
        flags: "-e, --env <name=value>",
        description: "set an additional environment variable; repeatable",
        parse: repeatable(parseVariable),
      },
      { flags: "-u, --user <name>", description: "user to run as in the container" },
      { flags: "-w, --workdir <path>", description: "working directory; requires sh in the container" },
      ...plainSettings,
    ]),
  ).action(exec);
}

function parseVariable(text: string): string {
  if (!/^[^=]+=/.test(text)) throw new InvalidArgumentError("It must be NAME=value.");
  return text;
}

async function exec(taskName: string, args: readonly string[], flags: ExecFlags): Promise<void> {
  const task = await findInstance(taskName, await fetchTasks(clusterTarget(flags)), flags);
  assertNotPod(task, "exec");
  if (task.isOver) throw new Error(`task ${task.id} is no longer running (${task.state})`);
  if (task.agent.address === null) throw new Error(`the agent of task ${task.id} is not registered`);
  if (task.containers.length === 0) throw new Error(`task ${task.id} has no container yet (${task.state})`);
  const variables = (flags.env ?? []).map((pair) => {
    const end = pair.indexOf("=");
    return { name: pair.slice(0, end), value: pair.slice(end + 1) };
  });
  const argv = args[0] === "--" ? args.slice(1) : args;
  const command = {
    ...sessionCommand(flags.workdir === undefined ? argv : withWorkingDir(flags.workdir, argv)),
    environment: { variables },
    ...(flags.user === undefined ? {} : { user: flags.user }),
  };
  process.exitCode = await runInTerminal(task.agent.address, task.containers, command, flags);
}

function withWorkingDir(path: string, args: readonly string[]): readonly string[] {
  return ["sh", "-c", 'cd -- "$0" && exec "$@"', path, ...args];
}

export function sessionCommand(args: readonly string[]): CommandInfo {
  return { shell: false, value: args[0] ?? "", arguments: args };
}

/** Runs a command in the container, connected to this process's standard streams. @returns the shell-style exit code */
export async function runInTerminal(
  agent: string,
  container: readonly string[],
  command: CommandInfo,
  { interactive = false, tty = false }: SessionFlags,
): Promise<number> {
  const { stdin, stdout, stderr } = process;
  if (tty && interactive) assertTerminal();
  const session = await startSession({
    agent,
    container,
    command,
    terminal: tty ? windowSize(stdout) : null,
    stdin: interactive ? stdin : null,
    stdout,
    stderr,
  });
  const resize = tty ? session.resize : () => undefined;
  const status = await withLocalTerminal({ isRaw: tty && interactive, resize }, () => session.exited);
  return status === null ? EXIT.failed : toShellExitCode(status);
}
