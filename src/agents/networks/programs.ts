// Finds and runs CNI plugins and Linux networking commands.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { access, constants } from "node:fs/promises";
import { join } from "node:path";
import { hasCode } from "../../kernel/errors.ts";
import { DEFAULT_PATH } from "../runtimes/programs.ts";
import { PLUGIN_MS_MAX, PLUGIN_OUTPUT_BYTES_MAX } from "./limits.ts";

export const CNI_PACKAGE = "containernetworking-plugins";
export const CNI_RELEASES = "https://github.com/containernetworking/plugins/releases";

export interface ProgramResult {
  readonly succeeded: boolean;
  readonly stdout: string;
  readonly stderr: string;
  /** The exit code or signal, formatted for error messages. */
  readonly exitDescription: string;
}

/**
 * Rejects if the program is not found.
 * @param environment added to the agent's PATH variable
 */
export async function runProgram(
  argv: readonly string[],
  environment: Readonly<Record<string, string>>,
  input = "",
  outputBytesMax = PLUGIN_OUTPUT_BYTES_MAX,
): Promise<ProgramResult> {
  const [program = "", ...rest] = argv;
  const child = spawn(program, rest, {
    env: { PATH: process.env.PATH ?? DEFAULT_PATH, LC_ALL: "C", ...environment },
    stdio: ["pipe", "pipe", "pipe"],
    timeout: PLUGIN_MS_MAX,
    killSignal: "SIGKILL",
  });
  // Ignore EPIPE: if the program exits without reading its input, the exit status decides.
  child.stdin.on("error", () => undefined).end(input);
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].setEncoding("utf8").on("data", (text: string) => {
      output[name] += text;
      if (output[name].length > outputBytesMax) child.kill("SIGKILL");
    });
  }
  try {
    const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
    const exitDescription =
      signal === null ? `exit code ${code}` : `killed by ${signal} (the timeout is ${PLUGIN_MS_MAX} ms)`;
    return { ...output, succeeded: code === 0, exitDescription };
  } catch (error) {
    if (hasCode(error, "ENOENT")) throw new Error(`the program "${program}" was not found on the agent`);
    throw error;
  }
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
    if (await isExecutable(path)) return path;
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

function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}
