// Implements the Logger port with pino: one JSON object per line, or pretty-printed on a terminal.
import { type DestinationStream, type Logger as PinoLogger, pino } from "pino";
import type { Tracer } from "../kernel/ports.ts";
import type { LogLevel } from "./log-levels.ts";

export interface LoggingOptions {
  readonly level: LogLevel;
  /** Included in every line: `master m1`, `agent a1`. */
  readonly name: string;
  /** Human-readable lines instead of JSON. */
  readonly pretty: boolean;
}

/** A logger whose level can be changed at run time. */
export interface LogTracer extends Tracer {
  setLevel(level: LogLevel): void;
}

/** Writes to standard error, so that standard output stays for results. */
export async function createTracer(options: LoggingOptions): Promise<LogTracer> {
  const logger = pino(
    { name: options.name, level: options.level, base: { name: options.name } },
    await destination(options),
  );
  return tracerOf(logger);
}

async function destination(options: LoggingOptions): Promise<DestinationStream> {
  if (!options.pretty) return pino.destination({ dest: 2, sync: false });
  const { default: pretty } = await import("pino-pretty");
  return pretty({ destination: 2, sync: true, translateTime: "HH:MM:ss.l" });
}

function tracerOf(logger: PinoLogger): LogTracer {
  return {
    setLevel: (level) => {
      logger.level = level;
    },
    debug: (event, facts) => logger.debug(facts ?? {}, event),
    info: (event, facts) => logger.info(facts ?? {}, event),
    warn: (event, facts) => logger.warn(facts ?? {}, event),
    error: (event, facts) => logger.error(facts ?? {}, event),
  };
}
