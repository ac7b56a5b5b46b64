// Implements the Logger port with pino: one JSON object per line, or pretty-printed on a terminal.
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
  if (!options.pretty) return pino.destination({ dest: 2, sync: false });
  const { default: pretty } = await import("pino-pretty");
  return pretty({ destination: 2, sync: true, translateTime: "HH:MM:ss.l" });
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
