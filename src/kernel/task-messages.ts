// Parts of Mesos' exit messages, which are the only place where a task status has the exit code.

/** The prefix of a command task's exit message. */
export const COMMAND_PREFIX = "Command";
/** Followed by the exit code. */
export const EXITED_WITH_STATUS = "exited with status";
