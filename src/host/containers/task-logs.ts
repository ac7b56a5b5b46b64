// Re-exports the log rotation settings for `tepui agent`.

export { LOG_FILES_DEFAULT, LOG_SIZE_BYTES_DEFAULT } from "../../agents/logs/limits.ts";
export { type LogRotation, parseMaxSize } from "../../contract/container-options/log-options.ts";
