// The agent's settings for the rotation of task output.
import { InvalidArgumentError } from "commander";
import {
  LOG_FILES_DEFAULT,
  LOG_SIZE_BYTES_DEFAULT,
  type LogRotation,
  parseMaxSize,
} from "../../../host/containers/task-logs.ts";
import { type FlagsOf, type Setting, wholeNumber } from "../../flags/settings.ts";

export const taskLogSettings = [
  {
    flags: "--task-log-max-size <size>",
    description:
      "rotate a task's stdout and stderr in steps of this size, unless it sets log-opt; 0 disables rotation",
    default: `${LOG_SIZE_BYTES_DEFAULT / 2 ** 20}MB`,
    parse: parseSize,
  },
  {
    flags: "--task-log-max-files <count>",
    description:
      "retain up to this many times --task-log-max-size of each stream, unless the task sets log-opt",
    default: LOG_FILES_DEFAULT,
    parse: wholeNumber(1, 999_999),
  },
] as const satisfies readonly Setting[];

export type TaskLogFlags = FlagsOf<typeof taskLogSettings>;

export function toLogRotation({ taskLogMaxSize, taskLogMaxFiles }: TaskLogFlags): LogRotation {
  return { maxBytes: parseMaxSize(taskLogMaxSize) ?? 0, maxFiles: taskLogMaxFiles };
}

function parseSize(text: string): string {
  if (parseMaxSize(text) === undefined) throw new InvalidArgumentError('It must be a size, such as "10MB".');
  return text.trim();
}
