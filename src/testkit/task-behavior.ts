// Determines how a task's command behaves. A simulation executes nothing.
import type { ContainerSpec } from "../agents/runtime.ts";
import { parseDurationMs } from "../kernel/parse-duration.ts";
import { durationToMs } from "./durations.ts";
import type { StartingTask, TaskBehavior } from "./types.ts";
import { behaviorFromEnvironment, COMMAND_VARIABLES, type CommandBehavior } from "./virtual/sim-runtime.ts";

/** Returns undefined to derive the behavior from the task's command. */
export type TaskBehaviorProvider = (task: StartingTask) => TaskBehavior | undefined;

const UNTIL_KILLED: CommandBehavior = { runMs: Number.POSITIVE_INFINITY, exitCode: 0, termMs: 0 };

export function commandBehavior(
  agent: string,
  spec: ContainerSpec,
  provider: TaskBehaviorProvider,
): CommandBehavior {
  const { environment, argv, inside } = spec;
  const [shell, flag, line = ""] = argv;
  // A command check inside a running task succeeds immediately.
  if (inside !== undefined) return { ...UNTIL_KILLED, runMs: 0 };
  const command = shell === "/bin/sh" && flag === "-c" ? line : argv.join(" ");
  const behavior = provider({
    id: environment.MESOS_TASK_ID ?? "",
    framework: environment.MESOS_FRAMEWORK_ID ?? "",
    agent,
    command,
    environment,
  });
  if (behavior !== undefined) return fromTaskBehavior(behavior);
  if (COMMAND_VARIABLES.runMs in environment) return behaviorFromEnvironment(spec);
  return interpretCommand(command);
}

function fromTaskBehavior({ runsFor, exitCode = 0, stopsAfter = 0 }: TaskBehavior): CommandBehavior {
  const runMs = runsFor === undefined ? UNTIL_KILLED.runMs : durationToMs(runsFor, '"runsFor" of a task');
  return { runMs, exitCode, termMs: durationToMs(stopsAfter, '"stopsAfter" of a task') };
}

const STEP = /^(?:exec )?(?:(sleep) (\d+(?:\.\d+)?)([smhd]?)|(exit) (\d+)|(true|false|echo\b.*|:))$/;

/** Interprets simple commands such as `sleep 30; exit 1`. Any other command runs until it is killed. */
function interpretCommand(line: string): CommandBehavior {
  let runMs = 0;
  let exitCode = 0;
  for (const part of line.split(/;|&&/)) {
    const step = STEP.exec(part.trim());
    if (step === null) return UNTIL_KILLED;
    const [, , count = "0", unit, exit, code, word] = step;
    runMs += parseDurationMs(`${count}${unit || "s"}`) ?? 0;
    if (exit !== undefined) return { runMs, exitCode: Number(code), termMs: 0 };
    exitCode = word === "false" ? 1 : 0;
  }
  return { runMs, exitCode, termMs: 0 };
}
