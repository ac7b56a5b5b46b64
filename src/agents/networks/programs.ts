// Finds and runs CNI plugins and Linux networking commands.
import { access, constants } from "node:fs/promises";
import { join } from "node:path";
import { succeeds } from "../expected-errors.ts";
import { attempt, OutputTooLarge, type ProgramResult, ProgramTimeout } from "../programs/run.ts";
import { DEFAULT_PATH } from "../runtimes/programs.ts";
import { PLUGIN_MS_MAX, PLUGIN_OUTPUT_BYTES_MAX } from "./limits.ts";

export const CNI_PACKAGE = "containernetworking-plugins";
export const CNI_RELEASES = "https://github.com/containernetworking/plugins/releases";

/**
 * Rejects if the program is not found.
 * @param environment added to the agent's PATH variable
 */
export async function runProgram(
  argv: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  input = "",
  outputBytesMax = PLUGIN_OUTPUT_BYTES_MAX,
): Promise<ProgramResult> {
  const env = { PATH: process.env.PATH ?? DEFAULT_PATH, LC_ALL: "C", ...environment };
  return await attempt(argv, { env, input, outputBytesMax, timeoutMs: PLUGIN_MS_MAX }).catch(
    (error: unknown) => {
      if (!(error instanceof ProgramTimeout || error instanceof OutputTooLarge)) throw error;
      return { code: null, succeeded: false, stdout: "", stderr: "", exitDescription: error.message };
    },
  );
}

/** Returns the standard output. Rejects with the error output if the program fails. */
export async function runOrThrow(
  argv: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  input = "",
  outputBytesMax = PLUGIN_OUTPUT_BYTES_MAX,
): Promise<string> {
  const { succeeded, stdout, stderr, exitDescription } = await runProgram(
    argv,
    environment,
    input,
    outputBytesMax,
  );
  if (!succeeded) throw new Error(stderr.trim() || `${argv.join(" ")}: ${exitDescription}`);
  return stdout;
}

/** A shell command. nft 0.9.8 can read a script from a pipe, but not from the socket that Node passes. */
export const NFT_FROM_INPUT = 'cat | nft "$@" --file -';

/** Runs the commands as one transaction. */
export async function runNft(script: string, options: readonly string[] = []): Promise<void> {
  await runOrThrow(["sh", "-c", NFT_FROM_INPUT, "nft", ...options], {}, `${script}\n`);
}

/** Returns the absolute path of a plugin's executable. Rejects with an error that lists the paths tried. */
export async function findPlugin(type: string, dirs: readonly string[]): Promise<string> {
  for (const dir of dirs) {
    const path = join(dir, type);
    if (await succeeds(access(path, constants.X_OK))) return path;
  }
  throw new Error(
    `CNI plugin not found at ${dirs.map((dir) => join(dir, type)).join(" or ")}; ${installHint(type)}`,
  );
}

function installHint(type: string): string {
  return type === "mesos-cni-port-mapper"
    ? 'it ships with Mesos, in libexec/mesos; the standard plugin "portmap" also maps ports'
    : `the standard plugins are in the package ${CNI_PACKAGE}, or at ${CNI_RELEASES}`;
}
