// Determines how a task's command behaves. A simulation executes nothing.

import type { ContainerSpec } from "../agents/runtime.ts";
import { serviceOfRelease } from "../frameworks/services/core/releases/release-spec.ts";
import { asId } from "../kernel/ids.ts";
import { parseDurationMs } from "../kernel/parse-duration.ts";
import { workloadInId } from "../migrations/kernel/undeclared-tasks.ts";
import type { ClusterState } from "../state/model.ts";
import { durationToMs, formatVirtualDuration } from "./durations.ts";
import { checkOptions } from "./options.ts";
import type { Assume } from "./report/notes.ts";
import type { StartingTask, TaskBehavior, TaskUsage } from "./types.ts";
import {
  behaviorFromEnvironment,
  COMMAND_VARIABLES,
  type CommandBehavior,
  idsOf,
} from "./virtual/sim-runtime.ts";

/** Returns undefined to derive the behavior from the task's command. */
export type TaskBehaviorProvider = (
  task: StartingTask,
  assume: Assume,
  state?: ClusterState,
) => TaskBehavior | undefined;

const UNTIL_KILLED: CommandBehavior = { runMs: Number.POSITIVE_INFINITY, exitCode: 0, termMs: 0 };
/** The run time of a job's task or a release step whose command is not interpreted. */
const JOB_RUN_MS = 60_000;

export function startingTask(
  agent: { readonly name: string; readonly zone: string | undefined },
  spec: ContainerSpec,
  { frameworks }: ClusterState,
): StartingTask {
  const { environment, image } = spec;
  const { taskId: id, frameworkId: framework } = idsOf(spec);
  const workload = workloadInId(frameworks.get(asId(framework))?.spec ?? { name: "" }, id);
  return {
    id,
    framework,
    agent: agent.name,
    command: commandOf(spec),
    environment,
    ...(workload && { [workload.kind]: workload.path }),
    ...(image !== undefined && { image }),
    ...(agent.zone !== undefined && { zone: agent.zone }),
  };
}

/** @param enter runs the user's functions, which then get the simulated clock and randomness */
export function taskBehavior(
  task: StartingTask,
  provider: TaskBehaviorProvider,
  enter: <Value>(action: () => Value) => Value,
  assume: Assume,
): CommandBehavior {
  const behavior = enter(() => provider(task, assume));
  for (const assumption of assumptionsAbout(task, behavior)) assume(assumption);
  if (behavior === undefined) return defaultBehavior(task);
  checkOptions("a task's behavior", behavior);
  const base = (task.service ?? task.job) === undefined ? UNTIL_KILLED : defaultBehavior(task);
  const { exitCode = base.exitCode, healthy = true, outOfMemory = false, usage } = behavior;
  const msOf = (
    name: "runsFor" | "stopsAfter" | "readyAfter" | "unhealthyAfter",
    otherwise: number,
  ): number =>
    behavior[name] === undefined ? otherwise : durationToMs(behavior[name], `"${name}" of a task`);
  const unhealthyMs = msOf("unhealthyAfter", Number.POSITIVE_INFINITY);
  const runMs = msOf("runsFor", base.runMs);
  if (outOfMemory && !Number.isFinite(runMs)) throw new Error('"outOfMemory" of a task requires "runsFor"');
  return {
    runMs,
    exitCode,
    outOfMemory,
    termMs: msOf("stopsAfter", base.termMs),
    readyMs: msOf("readyAfter", 0),
    isHealthy: (ageMs) => ageMs < unhealthyMs && (typeof healthy === "function" ? enter(healthy) : healthy),
    ...(usage && { usage: () => checkUsage(typeof usage === "function" ? enter(usage) : usage) }),
  };
}

function checkUsage(usage: TaskUsage): TaskUsage {
  checkOptions("a task's usage", usage);
  for (const [name, amount = 0] of Object.entries(usage))
    if (typeof amount !== "number" || Number.isNaN(amount))
      throw new Error(`"${name}" of a task's usage must be a number, got "${amount}"`);
  return usage;
}

/** A check whose command is not interpreted reports the health of its task immediately. */
export function checkBehavior(spec: ContainerSpec, isTaskHealthy: boolean): CommandBehavior {
  const command = commandOf(spec);
  // `echo ping | nc db 6379` and `echo > /dev/tcp/localhost/80` do more than print.
  const interpreted = /[|>]/.test(command) ? undefined : interpretCommand(command);
  return interpreted ?? { runMs: 0, exitCode: isTaskHealthy ? 0 : 1, termMs: 0 };
}

function commandOf({ argv }: ContainerSpec): string {
  const [shell, flag, line = ""] = argv;
  return shell === "/bin/sh" && flag === "-c" ? line : argv.join(" ");
}

/** The behavior that the task's command or environment specifies, if any. */
export function declaredBehavior(task: StartingTask): CommandBehavior | undefined {
  return COMMAND_VARIABLES.runMs in task.environment
    ? behaviorFromEnvironment(task)
    : interpretCommand(task.command);
}

function defaultBehavior(task: StartingTask): CommandBehavior {
  return (
    declaredBehavior(task) ?? (endsByItself(task) ? { ...UNTIL_KILLED, runMs: JOB_RUN_MS } : UNTIL_KILLED)
  );
}

function endsByItself({ job, service = "" }: StartingTask): boolean {
  return job !== undefined || serviceOfRelease(service) !== undefined;
}

/** Describes the defaults that apply to the task. */
function assumptionsAbout(task: StartingTask, stated: TaskBehavior | undefined): readonly string[] {
  const { runsFor, exitCode, readyAfter, healthy, unhealthyAfter, usage, outOfMemory } = stated ?? {};
  const isUnknown = declaredBehavior(task) === undefined;
  const isService = task.service !== undefined && !endsByItself(task);
  const end = !endsByItself(task)
    ? "run until they are killed"
    : `${exitCode ? "fail" : "succeed"} after ${formatVirtualDuration(JOB_RUN_MS)}`;
  return [
    isUnknown && runsFor === undefined && `${end} (no "runsFor")`,
    isService && readyAfter === undefined && 'are ready at once (no "readyAfter")',
    isService && (healthy ?? unhealthyAfter) === undefined && 'stay healthy (no "healthy")',
    isUnknown &&
      usage === undefined &&
      !outOfMemory &&
      'stay within their memory limits, and cause no autoscaling (no "usage")',
  ].filter((text) => text !== false);
}

const STEP = /^(?:exec )?(?:(sleep) (\d+(?:\.\d+)?)([smhd]?)|(exit) (\d+)|(true|false|echo\b.*|:))$/;

/** Interprets simple commands such as `sleep 30; exit 1`. Returns undefined for any other command. */
export function interpretCommand(line: string): CommandBehavior | undefined {
  let runMs = 0;
  let exitCode = 0;
  for (const part of line.split(/;|&&/)) {
    const step = STEP.exec(part.trim());
    if (step === null) return undefined;
    const [, , count = "0", unit, exit, code, word] = step;
    runMs += parseDurationMs(`${count}${unit || "s"}`) ?? 0;
    if (exit !== undefined) return { runMs, exitCode: Number(code), termMs: 0 };
    exitCode = word === "false" ? 1 : 0;
  }
  return { runMs, exitCode, termMs: 0 };
}
