// `tepui debug --ui`: serves the web UI for a recorded log until Ctrl-C.
import { describeEntry } from "../../../host/log-position/resolve.ts";
import { serveRecording } from "../../../host/recording-ui/server.ts";
import { untilStopped } from "../../stop-signal.ts";
import type { DebugSession, Reply } from "./session.ts";

export async function serveUi(
  { history, at }: DebugSession,
  port: number,
  show: (reply: Reply) => void,
): Promise<void> {
  const { log, span } = history;
  const stopped = untilStopped();
  const server = await serveRecording(history, port);
  const url = new URL(server.url);
  if (at < log.last) {
    const wall = await log.readState(at, (state) => Math.max(state.wall, span.first.wall));
    url.searchParams.set("at", new Date(wall).toISOString());
  }
  show({
    json: { url: url.href },
    lines: [
      `The recording ends at ${describeEntry(span.last, span.zone)}. Its web UI is read-only:`,
      `  ${url.href}`,
      "The link contains an access token. Press Ctrl-C to stop.",
    ],
  });
  await stopped;
  server.close();
}
