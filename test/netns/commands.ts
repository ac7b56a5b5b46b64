// Runs external programs to completion.
import { execFile } from "node:child_process";

const COMMAND_TIMEOUT_MS = 20_000;

/**
 * Returns the program's stdout.
 * @param input written to its stdin
 * @throws Error with its stderr
 */
export function run(program: string, args: readonly string[], input?: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, { timeout: COMMAND_TIMEOUT_MS }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${[program, ...args].join(" ")}: ${stderr.trim() || error.message}`));
    });
    // Writing to a missing program fails too. The callback above reports the error.
    child.stdin?.on("error", () => undefined);
    child.stdin?.end(input);
  });
}

/** Returns the error message, or null on success. */
export async function tryRun(
  program: string,
  args: readonly string[],
  input?: string,
): Promise<string | null> {
  try {
    await run(program, args, input);
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
