// Serves a client that is attached to a container whose start waits for resources: it learns why, and can cancel with Ctrl-C.
import { waitReasonOf } from "../containers/status.ts";
import type { Call } from "../http/route.ts";
import type { Container } from "../model.ts";
import type { HijackedClient } from "./hijacked.ts";
import { streamParam } from "./logs.ts";

const CTRL_C = 0x03;

/** @returns a function to call before the container's own output is copied */
export function attendWait(
  call: Call,
  container: Container,
  client: HijackedClient,
  hasInput: boolean,
): () => void {
  const { containers } = call.engine;
  const { id, definition } = container;
  const { Tty } = definition.config;
  let last: string | undefined;
  const notify = (current: Container | undefined): void => {
    const reason = waitReasonOf(current);
    if (reason === undefined || reason === last || !showsNotices(call, container)) return;
    last = reason;
    void client.write(
      "stderr",
      Buffer.from(`tepui: ${reason.replace(/\p{Cc}/gu, " ")}${Tty ? "\r\n" : "\n"}`),
    );
  };
  notify(container);
  const unwatch = containers.watch((_before, after) => after?.id === id && notify(after));
  // The client has put its terminal into raw mode, so it gets no signal that it could forward.
  const unpeek = client.peekInput((bytes) => {
    if (Tty && hasInput && bytes.includes(CTRL_C)) containers.cancelQueuedStart(id).catch(() => undefined);
  });
  return () => {
    unwatch();
    unpeek();
  };
}

/**
 * The docker CLI prints a notice where it prints its own warnings. Libraries would take it for the container's output. With a
 * terminal there is only one stream, and the CLI sends a console size only if that stream goes to the user's terminal.
 */
function showsNotices({ request, query }: Call, { definition: { config, hostConfig } }: Container): boolean {
  if (request.headers["user-agent"]?.startsWith("Docker-Client/") !== true) return false;
  const stream = streamParam(query);
  return config.Tty
    ? stream !== null && (hostConfig.ConsoleSize?.[0] ?? 0) > 0
    : stream === undefined || stream === "stderr";
}
