// Implements the Logger port with pino: one JSON object per line, or pretty-printed on a terminal.
import { fstatSync, writeSync } from "node:fs";
import { type DestinationStream, type Logger as PinoLogger, pino } from "pino";
import type { Logger } from "../../kernel/ports.ts";
import type { LogLevel } from "./levels.ts";

export interface LoggingOptions {
  readonly level: LogLevel;
  /** Included in every line: `master m1`, `agent a1`. */
  readonly name: string;
  /** Human-readable lines instead of JSON. */
  readonly pretty: boolean;
}

/** A logger whose level can be changed at run time. */
export interface AdjustableLogger extends Logger {
  setLevel(level: LogLevel): void;
}

/** Writes to standard error, so that standard output stays for results. */
export async function createLogger(options: LoggingOptions): Promise<AdjustableLogger> {
  const pinoLogger = pino(
    { name: options.name, level: options.level, base: { name: options.name } },
    await destination(options),
  );
  return wrapPino(pinoLogger);
}

async function destination(options: LoggingOptions): Promise<DestinationStream> {
  const file = fstatSync(2).isFile() ? { write: writeToFile } : null;
  if (!options.pretty) return file ?? pino.destination({ dest: 2, sync: false });
  const { default: pretty, prettyFactory } = await import("pino-pretty");
  const format = { translateTime: "HH:MM:ss.l" };
  if (file === null) return pretty({ destination: 2, sync: true, ...format });
  const prettify = prettyFactory(format);
  return { write: (line) => writeToFile(prettify(line)) };
}

/** On a full disk, pino's own destination throws, and then retries forever while the process exits. */
function writeToFile(line: string): void {
  try {
    writeSync(2, line);
  } catch {
    // The line is lost.
  }
}

function wrapPino(pinoLogger: PinoLogger): AdjustableLogger {
  return {
    setLevel: (level) => {
      pinoLogger.level = level;
    },
    debug: (event, fields) => pinoLogger.debug(fields ?? {}, event),
    info: (event, fields) => pinoLogger.info(fields ?? {}, event),
    warn: (event, fields) => pinoLogger.warn(fields ?? {}, event),
    error: (event, fields) => pinoLogger.error(fields ?? {}, event),
  };
}
