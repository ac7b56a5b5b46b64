// The log levels, lowest first. Separate from the logger, so that settings and help texts need not load it.

export const LOG_LEVELS = ["debug", "info", "warn", "error", "silent"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];
