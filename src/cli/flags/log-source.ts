// `--log` and `--at`, with which every command names a recorded log and a position in it.
import type { Command } from "commander";
import { type LogPosition, POSITION_FORMATS, parseLogPosition } from "./log-position.ts";
import type { Setting } from "./settings.ts";

export interface SourceFlags {
  readonly log?: string;
  readonly at?: LogPosition;
}

const SOURCES = "the data directory of a running or stopped master, an export, a backup or a support bundle";

export const logSetting = {
  flags: "--log <source>",
  description: `log to read: ${SOURCES}`,
} as const satisfies Setting;

export const atSetting = {
  flags: "--at <position>",
  description: `use the state at this log position: ${POSITION_FORMATS}`,
  parse: parseLogPosition,
} as const satisfies Setting;

/** For a command that always reads a log. Its first argument is the source, with or without `--log` before it. */
export function withSourceArgument(command: Command): Command {
  return command
    .argument("[source]", SOURCES)
    .option(logSetting.flags, "the source, as other commands take it")
    .hook("preAction", () => {
      const { log } = command.opts<SourceFlags>();
      const [source, ...rest] = log === undefined ? command.args : [log, ...command.args];
      const takesMore = command.registeredArguments.length > 1;
      if (source === undefined) command.error(`error: specify ${SOURCES}`);
      if (rest.length > 0 && !takesMore) command.error("error: specify only one source");
      command.processedArgs = takesMore ? [source, rest] : [source];
    });
}
