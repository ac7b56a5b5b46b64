// Runs a short command on the host.
import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** Rejects with the command and its standard error. */
export async function run(program: string, ...args: readonly string[]): Promise<void> {
  await promisify(execFile)(program, args);
}
