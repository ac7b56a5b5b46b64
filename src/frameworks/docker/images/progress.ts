// Streams the JSON messages of a pull, a load or a build.
import type { ServerResponse } from "node:http";
import { onAccessUnconfirmed } from "../../../http/open-responses.ts";
import { errorMessage } from "../../../kernel/errors.ts";

export type Report = (message: object) => void;

/** A failed command, whose exit code becomes that of the client. */
export class CommandError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode: number) {
    super(message);
    this.name = "CommandError";
    this.exitCode = exitCode;
  }
}

/** As in Docker, an error before the first message is an HTTP error, and a later one is the last message. */
export async function streamProgress(
  response: ServerResponse,
  work: (report: Report) => Promise<void>,
): Promise<undefined> {
  function report(message: object): void {
    if (!response.headersSent) response.writeHead(200, { "Content-Type": "application/json" });
    response.write(`${JSON.stringify(message)}\r\n`);
  }
  onAccessUnconfirmed(response, (message) => report({ errorDetail: { message }, error: message }));
  try {
    await work(report);
  } catch (error) {
    if (!response.headersSent) throw error;
    const message = errorMessage(error).trim();
    const code = error instanceof CommandError ? { code: error.exitCode } : {};
    report({ errorDetail: { ...code, message }, error: message });
  }
  response.end();
}
