// Copies a task's output file to a local stream incrementally.
import type { SandboxAddress } from "../../../frameworks/sdk/index.ts";
import { copyFile, FileNotFoundError, startOfTail } from "../../client/sandbox-file.ts";
import { OutputSanitizer } from "../../output/sanitize.ts";

/** Follows a task's `stdout` or `stderr` file. */
export class FileFollower {
  readonly #name: "stdout" | "stderr";
  readonly #output: NodeJS.WriteStream;
  readonly #text: OutputSanitizer | null;
  #offset = 0;

  /** @param isRaw do not escape control characters, even on a terminal */
  constructor(name: "stdout" | "stderr", output: NodeJS.WriteStream, isRaw: boolean) {
    this.#name = name;
    this.#output = output;
    this.#text = output.isTTY && !isRaw ? new OutputSanitizer() : null;
  }

  /** Skips all but the last `lines` lines. */
  async skipTo(sandbox: SandboxAddress, lines: number): Promise<void> {
    this.#offset = await orIfMissing(startOfTail(sandbox, this.#name, lines), 0);
  }

  /**
   * Copies the bytes added since the last call.
   * @returns whether the file exists
   * @throws Error if the agent is unreachable
   */
  copy(sandbox: SandboxAddress): Promise<boolean> {
    const copied = copyFile(sandbox, this.#name, this.#offset, async (bytes) => {
      await this.#write(this.#text?.write(bytes) ?? bytes);
      this.#offset += bytes.length;
    });
    return orIfMissing(
      copied.then(() => true),
      false,
    );
  }

  end(): void {
    const rest = this.#text?.end() ?? "";
    if (rest !== "") this.#output.write(rest);
  }

  async #write(chunk: string | Uint8Array): Promise<void> {
    if (this.#output.write(chunk)) return;
    await new Promise<void>((resolve) => void this.#output.once("drain", resolve));
  }
}

async function orIfMissing<T>(promise: Promise<T>, fallback: T): Promise<T> {
  return promise.catch((error: unknown) => {
    if (error instanceof FileNotFoundError) return fallback;
    throw error;
  });
}
