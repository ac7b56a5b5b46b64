// Quotes the arguments of commands that users copy into a POSIX shell.

/** Returns the text as it is if it needs no quotes. */
export function shellWord(text: string): string {
  return /^[\w:/.@+-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
