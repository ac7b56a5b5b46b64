// Decodes the response of an agent's logs endpoint.
import type { IncomingMessage } from "node:http";
import type { LogChunk, LogStart } from "../../../contract/task-logs.ts";

/** Unlike readline, throws if the response is cut off, instead of yielding the partial line. */
export async function* readLogMessages(response: IncomingMessage): AsyncGenerator<LogStart | LogChunk> {
  let partial = "";
  for await (const text of response.setEncoding("utf8")) {
    const lines = (text as string).split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop() ?? "";
    for (const line of lines) yield JSON.parse(line) as LogStart | LogChunk;
  }
}
