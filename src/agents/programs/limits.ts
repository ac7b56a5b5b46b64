// The bounds of the programs that the agent runs.

/** The deadline of a program whose caller sets none. */
export const PROGRAM_MS_DEFAULT = 120_000;
/** For a program whose work grows with the amount of data, such as a copy, a scan or a sync. */
export const BULK_PROGRAM_MS_MAX = 48 * 3_600_000;
/** A program that prints more is abandoned, unless its output is streamed. */
export const PROGRAM_OUTPUT_BYTES_DEFAULT = 1024 * 1024;
/** How much of a program's error output is kept, from its start. */
export const PROGRAM_ERROR_CHARACTERS_MAX = 1024 * 1024;
/** How much of it becomes the message of a failure. */
export const PROGRAM_MESSAGE_CHARACTERS_MAX = 1_000;
