// The client side of a terminal session in a task's container: either a new shell or the task's own TTY. A WebSocket carries the
// agent's ProcessIO messages in both directions.

import { operatorCall, proxyRequest, proxyUrl } from "../api/proxy.ts";
import { fromBase64, toBase64 } from "./bytes.ts";
import { encodeRecord, RecordDecoder } from "./recordio.ts";
import { type TaskLocation, toContainerId } from "./task-location.ts";

export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

export interface Session {
  sendInput(text: string): void;
  resize(size: TerminalSize): void;
  /** Closes the connection, which terminates a shell. An attached task keeps running. */
  close(): void;
}

export interface SessionTarget {
  readonly taskLocation: TaskLocation;
  /** True attaches to the task's TTY; false launches a new shell. */
  readonly isAttach: boolean;
}

interface ProcessIo {
  readonly data?: { readonly data?: string };
}

/** Prefers bash for its line editing. Without a locale, readline would interpret non-ASCII characters as editing commands. */
const SHELL =
  '[ -n "$LANG" ] || export LANG=C.UTF-8; if command -v bash >/dev/null; then exec bash; else exec sh; fi';
const CLOSE_NORMAL = 1000;
/** WebSocket close code for a close frame without a status. */
const CLOSE_NO_STATUS = 1005;

/**
 * @param write receives the output @param onExit receives a message that says how the session ended
 * @throws HttpError if the agent rejects the session
 */
export async function openSession(
  { taskLocation: { agentId, containers }, isAttach }: SessionTarget,
  size: TerminalSize,
  write: (bytes: Uint8Array) => void,
  onExit: (message: string) => void,
): Promise<Session> {
  const container_id = toContainerId(isAttach ? containers : [...containers, crypto.randomUUID()]);
  const { session } = await proxyRequest<{ session: string }>(
    `agents/${agentId}/sessions`,
    "POST",
    isAttach
      ? { type: "ATTACH_CONTAINER_OUTPUT", attach_container_output: { container_id } }
      : {
          type: "LAUNCH_NESTED_CONTAINER_SESSION",
          launch_nested_container_session: shellRequest(container_id, size),
        },
  );
  const socket = new WebSocket(proxyUrl(`sessions/${session}`));
  socket.binaryType = "arraybuffer";
  const send = (input: object): void => {
    const message = { type: "ATTACH_CONTAINER_INPUT", attach_container_input: input };
    if (socket.readyState === WebSocket.OPEN) socket.send(encodeRecord(message));
  };
  const sendIo = (process_io: object): void => send({ type: "PROCESS_IO", process_io });
  const records = new RecordDecoder();
  const resize = (window_size: TerminalSize): void =>
    sendIo({ type: "CONTROL", control: { type: "TTY_INFO", tty_info: { window_size } } });
  socket.addEventListener("open", () => {
    send({ type: "CONTAINER_ID", container_id });
    // A resize makes full-screen programs redraw.
    if (isAttach) resize(size);
  });
  socket.addEventListener("message", ({ data }: MessageEvent<ArrayBuffer>) => {
    for (const message of records.decode(new Uint8Array(data))) {
      const bytes = (message as ProcessIo).data?.data;
      if (bytes !== undefined) write(fromBase64(bytes));
    }
  });
  socket.addEventListener("close", async ({ code, reason }) => {
    if (code !== CLOSE_NORMAL && code !== CLOSE_NO_STATUS)
      onExit(
        reason || `Connection lost. ${isAttach ? "The task is still running" : "The shell was terminated"}.`,
      );
    else onExit(await describeExit(agentId, container_id, isAttach ? "task" : "shell"));
  });
  // Input sent before the socket is open would be lost.
  await new Promise((resolve) => {
    for (const name of ["open", "close"]) socket.addEventListener(name, resolve, { once: true });
  });
  return {
    sendInput: (text) => sendIo({ type: "DATA", data: { type: "STDIN", data: toBase64(text) } }),
    resize,
    close: () => socket.close(CLOSE_NORMAL),
  };
}

function shellRequest(container_id: object, size: TerminalSize): object {
  return {
    container_id,
    command: {
      shell: false,
      value: "sh",
      arguments: ["sh", "-c", SHELL],
      environment: { variables: [{ name: "TERM", value: "xterm-256color" }] },
    },
    container: { type: "MESOS", tty_info: { window_size: size } },
  };
}

async function describeExit(agentId: string, container_id: object, subject: string): Promise<string> {
  const response = await operatorCall<{ wait_container?: { exit_status?: number } }>(
    `agents/${agentId}`,
    "WAIT_CONTAINER",
    { container_id },
  ).catch(() => null);
  const status = response?.wait_container?.exit_status;
  if (status === undefined) return `The ${subject} exited.`;
  // As in wait(2): the low seven bits hold the signal, the high byte holds the exit code.
  const signal = status & 0x7f;
  return signal === 0
    ? `The ${subject} exited with code ${status >> 8}.`
    : `The ${subject} was killed by signal ${signal}.`;
}
