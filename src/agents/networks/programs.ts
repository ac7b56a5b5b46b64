// Finds and runs CNI plugins and Linux networking commands.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { access, constants } from "node:fs/promises";
import { join } from "node:path";
import { hasCode } from "../edge/empty-folder.ts";
import { DEFAULT_PATH } from "../runtimes/programs.ts";
import { PLUGIN_MS_MAX, PLUGIN_OUTPUT_BYTES_MAX } from "./limits.ts";

export interface ProgramEnd {
  readonly isWell: boolean;
  readonly stdout: string;
  readonly stderr: string;
  /** The exit code or signal, formatted for error messages. */
  readonly end: string;
}

/**
 * Rejects if the program is not found.
 * @param environment added to the agent's PATH variable
 */
export async function runProgram(
  words: readonly string[],
  environment: Readonly<Record<string, string>>,
  input = "",
): Promise<ProgramEnd> {
  const [program = "", ...rest] = words;
  const child = spawn(program, rest, {
    env: { PATH: process.env.PATH ?? DEFAULT_PATH, LC_ALL: "C", ...environment },
    stdio: ["pipe", "pipe", "pipe"],
    timeout: PLUGIN_MS_MAX,
    killSignal: "SIGKILL",
  });
  // Ignore EPIPE: if the program exits without reading its input, the exit status decides.
  child.stdin.on("error", () => undefined).end(input);
  const printed = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].setEncoding("utf8").on("data", (text: string) => {
      printed[name] += text;
      if (printed[name].length > PLUGIN_OUTPUT_BYTES_MAX) child.kill("SIGKILL");
    });
  }
  try {
    const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
    const end =
      signal === null ? `exit code ${code}` : `killed by ${signal} (the timeout is ${PLUGIN_MS_MAX} ms)`;
    return { ...printed, isWell: code === 0, end };
  } catch (error) {
    if (hasCode(error, "ENOENT")) throw new Error(`the program "${program}" was not found on the agent`);
    throw error;
  }
}

/** Returns the absolute path of a plugin's executable. Rejects with an error that lists the paths tried. */
export async function findPlugin(type: string, folders: readonly string[]): Promise<string> {
  for (const folder of folders) {
    const path = join(folder, type);
    if (await isExecutable(path)) return path;
  }
  throw new Error(
    `CNI plugin not found at ${folders.map((folder) => join(folder, type)).join(" or ")}; ${whereFrom(type)}`,
  );
}

function whereFrom(type: string): string {
  return type === "mesos-cni-port-mapper"
    ? 'it ships with Mesos, in libexec/mesos; the standard plugin "portmap" also maps ports'
    : "the standard plugins are in the Debian package containernetworking-plugins";
}

function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}
