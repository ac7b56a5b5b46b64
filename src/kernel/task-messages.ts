// Parts of task status messages that the agent writes and task diagnosis matches. Stored failures have no status
// reason, and messages of older releases stay in the log: after a rewording, the old text must still match.

export const LAUNCH_FAILED = "Failed to launch";
export const IMAGE_UNUSABLE = "cannot use the image";
/** A runtime failure code. It appears in the message in parentheses. */
export const IMAGE_NOT_FOUND = "image-not-found";
/** The prefix of a command task's exit message. */
export const COMMAND_PREFIX = "Command";
/** Followed by the exit code. */
export const EXITED_WITH_STATUS = "exited with status";
