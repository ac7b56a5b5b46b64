// Streams a program's stdout. The stream fails if the program does.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { hasCode } from "../edge/empty-folder.ts";
import { FETCH_COMPLAINT_LENGTH_MAX } from "./limits.ts";

/**
 * @param input file descriptor for the program's stdin, or null for none
 * @param signal kills the program
 */
export async function* programOutput(
  words: readonly string[],
  input: number | null,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const [program = "", ...rest] = words;
  const child = spawn(program, rest, {
    stdio: [input ?? "ignore", "pipe", "pipe"],
    env: { PATH: process.env.PATH, LC_ALL: "C" },
    signal,
    killSignal: "SIGKILL",
  });
  const ended = endOf(child, program);
  // Awaited after the output ends.
  ended.catch(() => undefined);
  let complaint = "";
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    complaint = (complaint + text).slice(0, FETCH_COMPLAINT_LENGTH_MAX);
  });
  try {
    for await (const chunk of child.stdout ?? []) yield chunk as Uint8Array;
    const code = await ended;
    if (code !== 0) throw new Error(complaint.trim() || `${program} exited with ${code}`);
  } finally {
    child.kill("SIGKILL");
  }
}

async function endOf(child: ChildProcess, program: string): Promise<number | string> {
  try {
    const [code, signal] = (await once(child, "close")) as [number | null, string | null];
    return code ?? signal ?? "nothing";
  } catch (error) {
    if (hasCode(error, "ENOENT")) throw new Error(`the program "${program}" is not installed on the agent`);
    throw error;
  }
}
