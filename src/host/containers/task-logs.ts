// Re-exports the log rotation settings for `tepui agent`.
export { type LogRotation, parseMaxSize } from "../../agents/container-options/log-options.ts";
export { LOG_FILES_DEFAULT, LOG_SIZE_BYTES_DEFAULT } from "../../agents/logs/limits.ts";
