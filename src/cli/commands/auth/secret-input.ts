// Reads a secret from a prompt without echo, or from standard input. Never from a flag, which other users of the
// machine can see.
import { createInterface } from "node:readline/promises";
import { Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { Interrupted } from "../../../host/exit-codes.ts";
import { print, prompt } from "../../output/terminal.ts";

/** @throws Interrupted on Ctrl-C, Error if the input is empty */
export async function readSecret(promptText: string): Promise<string> {
  const secret = process.stdin.isTTY
    ? await promptWithoutEcho(promptText)
    : (await text(process.stdin)).replace(/\r?\n$/, "");
  if (secret === "") throw new Error("no value given: type it at the prompt or pipe it to standard input");
  return secret;
}

async function promptWithoutEcho(promptText: string): Promise<string> {
  prompt(promptText);
  const output = new Writable({ write: (_bytes, _encoding, done) => done() });
  const terminal = createInterface({ input: process.stdin, output, terminal: true });
  try {
    return await terminal.question("");
  } catch (error) {
    if (error instanceof Error && error.name === "AbortError") throw new Interrupted();
    throw error;
  } finally {
    terminal.close();
    print("", process.stderr);
  }
}
