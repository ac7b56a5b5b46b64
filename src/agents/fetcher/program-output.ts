// Streams a program's stdout. The stream fails if the program does.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { addAbortSignal } from "node:stream";
import { hasCode } from "../../kernel/errors.ts";
import { FETCH_STDERR_LENGTH_MAX } from "./limits.ts";

/**
 * @param input file descriptor for the program's stdin, or null for none
 * @param signal kills the program
 */
export async function* programOutput(
  argv: readonly string[],
  input: number | null,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const [program = "", ...rest] = argv;
  const child = spawn(program, rest, {
    stdio: [input ?? "ignore", "pipe", "pipe"],
    env: { PATH: process.env.PATH, LC_ALL: "C" },
    signal,
    killSignal: "SIGKILL",
  });
  const exited = waitForExit(child, program);
  // Awaited after the output ends.
  exited.catch(() => undefined);
  let stderr = "";
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    stderr = (stderr + text).slice(0, FETCH_STDERR_LENGTH_MAX);
  });
  try {
    // A program that waits for a file server may outlive SIGKILL.
    for await (const chunk of child.stdout === null ? [] : addAbortSignal(signal, child.stdout))
      yield chunk as Uint8Array;
    const code = await exited;
    if (code !== 0) throw new Error(stderr.trim() || `${program} exited with ${code}`);
  } finally {
    child.kill("SIGKILL");
  }
}

async function waitForExit(child: ChildProcess, program: string): Promise<number | string> {
  try {
    const [code, signal] = (await once(child, "close")) as [number | null, string | null];
    return code ?? signal ?? "nothing";
  } catch (error) {
    if (hasCode(error, "ENOENT")) throw new Error(`the program "${program}" is not installed on the agent`);
    throw error;
  }
}
