// Interactive prompts, such as the confirmation of an irreversible action.
import { createInterface } from "node:readline/promises";
import { Interrupted } from "../../host/exit-codes.ts";

/** Returns whether the user typed the word. @throws Error if standard input is not a terminal */
export async function confirm(word: string): Promise<boolean> {
  if (!process.stdin.isTTY) throw new Error("confirmation required: run this in a terminal, or pass --yes");
  return (await promptLine(`Type "${word}" to continue: `)) === word;
}

/** Reads a trimmed line from the terminal. @throws Interrupted on Ctrl-C */
export async function promptLine(promptText: string): Promise<string> {
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  try {
    return (await terminal.question(promptText)).trim();
  } catch (error) {
    if (error instanceof Error && error.name === "AbortError") throw new Interrupted();
    throw error;
  } finally {
    terminal.close();
  }
}
