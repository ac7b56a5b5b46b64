// Builds a container's ExecutorInfo. A command task has no executor, so it gets a synthetic one like Mesos' command
// executor, and executor listings cover every task.

import { withoutSecrets } from "../../contract/redact-secrets.ts";
import type { ExecutorInfo, Task } from "../../contract/types.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import type { ContainerSpec } from "../runtime.ts";

/** A command that is longer than this is truncated to TRUNCATED_CHARACTERS in the executor's name. */
const COMMAND_CHARACTERS_MAX = 15;
const TRUNCATED_CHARACTERS = 12;
const NANOSECONDS_PER_MS = 1_000_000n;

/** @param tasks the container's tasks; a command task provides the labels and discovery info */
export function executorInfoOf(container: ContainerRecord, tasks: readonly Task[]): ExecutorInfo {
  const { executor, executorId, frameworkId, spec, graceMs } = container;
  if (executor !== null) return withoutSecrets(executor);
  const [task] = tasks;
  const [program = ""] = spec.argv;
  return {
    executor_id: { value: executorId },
    framework_id: { value: frameworkId },
    command: { shell: false, value: program, arguments: [program] },
    name: `Command Executor (Task: ${executorId}) (Command: ${commandText(spec)})`,
    source: executorId,
    ...(task?.discovery === undefined ? {} : { discovery: task.discovery }),
    ...(task?.kill_policy === undefined
      ? {}
      : { shutdown_grace_period: { nanoseconds: BigInt(graceMs) * NANOSECONDS_PER_MS } }),
    ...(task?.labels === undefined ? {} : { labels: task.labels }),
  };
}

/** Truncates the command, so that it is recognizable but unlikely to expose passwords. */
function commandText({ argv }: ContainerSpec): string {
  const [program, flag, script = ""] = argv;
  if (program === "/bin/sh" && flag === "-c") return `sh -c '${truncate(script)}'`;
  return `[${truncate(argv.join(", "))}]`;
}

function truncate(text: string): string {
  return text.length > COMMAND_CHARACTERS_MAX ? `${text.slice(0, TRUNCATED_CHARACTERS)}...` : text;
}
