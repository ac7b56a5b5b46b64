// Copies a task's output file to a local stream incrementally.
import type { SandboxAddress } from "../frameworks/sdk/index.ts";
import { copyFile, NoFile, startOfTail } from "./sandbox-file.ts";
import { ShownText } from "./shown-output.ts";

/** Follows a task's `stdout` or `stderr` file. */
export class CopiedFile {
  readonly #name: "stdout" | "stderr";
  readonly #to: NodeJS.WriteStream;
  readonly #text: ShownText | null;
  #offset = 0;

  /** @param isRaw do not escape control characters, even on a terminal */
  constructor(name: "stdout" | "stderr", to: NodeJS.WriteStream, isRaw: boolean) {
    this.#name = name;
    this.#to = to;
    this.#text = to.isTTY && !isRaw ? new ShownText() : null;
  }

  /** Skips all but the last `lines` lines. */
  async skipTo(sandbox: SandboxAddress, lines: number): Promise<void> {
    this.#offset = await orNothing(startOfTail(sandbox, this.#name, lines), 0);
  }

  /**
   * Copies the bytes added since the last call. @returns whether the file exists @throws Error if the agent is
   * unreachable
   */
  copy(sandbox: SandboxAddress): Promise<boolean> {
    const copied = copyFile(sandbox, this.#name, this.#offset, async (bytes) => {
      await this.#write(this.#text?.take(bytes) ?? bytes);
      this.#offset += bytes.length;
    });
    return orNothing(
      copied.then(() => true),
      false,
    );
  }

  end(): void {
    const rest = this.#text?.end() ?? "";
    if (rest !== "") this.#to.write(rest);
  }

  async #write(shown: string | Uint8Array): Promise<void> {
    if (this.#to.write(shown)) return;
    await new Promise<void>((resolve) => void this.#to.once("drain", resolve));
  }
}

async function orNothing<Value>(work: Promise<Value>, otherwise: Value): Promise<Value> {
  return work.catch((error: unknown) => {
    if (error instanceof NoFile) return otherwise;
    throw error;
  });
}
