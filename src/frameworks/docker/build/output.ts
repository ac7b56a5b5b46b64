// Turns buildah's output into the messages of Docker's classic builder.
import { once } from "node:events";
import type { Call } from "../http/route.ts";
import { CommandError, type Report } from "../images/progress.ts";
import type { Container } from "../model.ts";
import { BUILD_OUTPUT_CHARACTERS_KEPT } from "./limits.ts";

const STEP = /^(\[\d+\/\d+\] )?STEP (\d+\/\d+): /;
const COMMIT = /^(?:\[\d+\/\d+\] )?COMMIT\n$/;
const COMMIT_PROGRESS = /^(?:Getting image|Copying |Writing manifest|Storing signatures|--> |[0-9a-f]{64}\n)/;
const ERROR = /^Error: /;
/** The error message at the end of the stream replaces these lines. */
const FAILED_STEP = /^(?:Error: building at STEP|subprocess exited with status)/;
const FAILED_COMMAND = /at STEP "RUN (.*)": (?:while running runtime: )?exit status (\d+)\n?$/;

export class BuildOutput {
  readonly #call: Pick<Call, "response" | "signal">;
  readonly #report: Report;
  readonly #isQuiet: boolean;
  /** The names of the base images, by the ids that replace them in the builder's Dockerfile. */
  readonly #names = new Map<string, string>();
  #withheld = "";
  #error: string | undefined;
  #isCommitting = false;

  constructor(call: Pick<Call, "response" | "signal">, report: Report, isQuiet: boolean) {
    this.#call = call;
    this.#report = report;
    this.#isQuiet = isQuiet;
  }

  /** A quiet build reports nothing but the image's id. */
  readonly report: Report = (message) => {
    if (!this.#isQuiet) this.#report(message);
  };

  print(text: string): void {
    if (this.#isQuiet) this.#withheld = (this.#withheld + text).slice(-BUILD_OUTPUT_CHARACTERS_KEPT);
    else this.#report({ stream: text });
  }

  nameImage(id: string, name: string): void {
    this.#names.set(id, name);
  }

  /** Resolves when the client can take more. */
  async addBuilderLine(line: string): Promise<void> {
    const isOwn = STEP.test(line) || ERROR.test(line);
    const text = isOwn ? line.replace(/\b[0-9a-f]{64}\b/g, (id) => this.#names.get(id) ?? id) : line;
    if (ERROR.test(text)) this.#error = text;
    this.#isCommitting = COMMIT.test(text) || (this.#isCommitting && COMMIT_PROGRESS.test(text));
    if (!this.#isCommitting && !FAILED_STEP.test(text)) this.print(text.replace(STEP, "$1Step $2 : "));
    await this.drained();
  }

  async drained(): Promise<void> {
    const { response, signal } = this.#call;
    if (response.writableNeedDrain) await once(response, "drain", { signal });
  }

  /** As in Docker, a quiet build shows its output if it fails. */
  revealOutput(): void {
    if (this.#withheld !== "") this.#report({ stream: this.#withheld });
  }

  failureOf({ exitCode, isOomKilled, error }: Container): Error {
    if (isOomKilled) return new CommandError("the build ran out of memory", exitCode);
    const [, command, code] = FAILED_COMMAND.exec(this.#error ?? "") ?? [];
    if (command !== undefined)
      return new CommandError(
        `The command '/bin/sh -c ${command}' returned a non-zero code: ${code}`,
        Number(code),
      );
    return new Error(
      this.#error?.replace(/^Error: /, "") ?? (error || `the builder exited with code ${exitCode}`),
    );
  }
}
