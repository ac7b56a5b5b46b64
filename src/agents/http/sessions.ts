// Sessions in containers, and attaching to a container's input and output. A session lasts as long as the connection
// that launched it. Its input arrives on a separate connection.
import { join } from "node:path";
import { finished as streamFinished } from "node:stream/promises";
import { setTimeout as pause } from "node:timers/promises";
import { messageTypes } from "../../contract/message-types.ts";
import type { AgentCall, AgentProcessIO, AgentResponse } from "../../contract/types.ts";
import { firstEvent } from "../../http/first-event.ts";
import { EMPTY_OK, type TextResponse } from "../../http/responses.ts";
import { execParameters } from "../container-spec/taskless-spec.ts";
import { requestedTerminal, terminalSize } from "../container-spec/terminal.ts";
import {
  PROCESS_IO_HEARTBEAT_MS,
  SESSION_OUTPUT_MS_MAX,
  SESSION_OUTPUT_ROUNDS_MAX,
  SESSION_RETENTION_MS,
} from "../limits.ts";
import type { ContainerStreams, TerminalInput } from "../runtime.ts";
import type { ContainerLaunchRequest, ContainerPath } from "../supervisor/container-call-types.ts";
import type { AgentApi } from "./api.ts";
import type { Exchange, HandlerResult, MessageStream } from "./call-endpoint.ts";
import { isLimitedMember, toContainerPath } from "./container-calls.ts";
import { followOutput } from "./logs-endpoint.ts";
import { sandboxFileSource } from "./sandbox-files.ts";

const NANOSECONDS_PER_MS = 1_000_000n;
/**
 * Response header: the offset in the sandbox's `stdout` at which the stream starts, so that a client can read earlier
 * output.
 */
const OUTPUT_OFFSET_HEADER = "Tepui-Output-Begins";
/** Response header of a session: the PID of its process on the host. */
const PID_HEADER = "Tepui-Pid";

export async function launchSession(
  api: AgentApi,
  exchange: Exchange<AgentCall>,
): Promise<HandlerResult<AgentResponse>> {
  const { agent } = api;
  const params = exchange.call.launch_nested_container_session;
  if (params === undefined) return { status: 400, text: "Expecting 'container_id' to be present" };
  const path = toContainerPath(params.container_id);
  const request: ContainerLaunchRequest = {
    path,
    kind: "debug",
    byMember: isLimitedMember(api.client),
    command: params.command ?? {},
    ...(params.container && execParameters(params.container) ? { container: params.container } : {}),
    io: { terminal: requestedTerminal(params.container) },
  };
  const reply = await agent.containers.call({ do: "launch", request });
  if (reply.status !== 200)
    return reply.status === 202 ? { status: 400, text: "The container already exists" } : reply;
  let hasExited = false;
  void agent.containers.call({ do: "wait", path }).then(() => {
    hasExited = true;
  });
  exchange.closed.addEventListener("abort", () => {
    const remove = (): void => void agent.containers.call({ do: "remove", path, forced: true });
    // The client's wait call for the exit status may still be in flight.
    if (hasExited) setTimeout(remove, SESSION_RETENTION_MS).unref();
    else remove();
  });
  return await streamOutput(api, exchange, path, { [PID_HEADER]: reply.pid ?? 0 });
}

export function attachOutput(
  api: AgentApi,
  exchange: Exchange<AgentCall>,
): Promise<HandlerResult<AgentResponse>> {
  const id = exchange.call.attach_container_output?.container_id;
  return id === undefined
    ? Promise.resolve({ status: 400, text: "Expecting 'container_id' to be present" })
    : streamOutput(api, exchange, toContainerPath(id));
}

/** The streams that already have a reader. Only one reader is allowed. */
const streamsBeingRead = new WeakSet<ContainerStreams>();

async function streamOutput(
  api: AgentApi,
  exchange: Exchange<AgentCall>,
  path: ContainerPath,
  headers: Readonly<Record<string, number>> = {},
): Promise<HandlerResult<AgentResponse>> {
  const { containers } = api.agent;
  const streams = containers.streams(path);
  if (streams === undefined) return await streamOutputFiles(api, exchange, path);
  if (streamsBeingRead.has(streams))
    return { status: 400, text: "Another client is already reading the container's output" };
  streamsBeingRead.add(streams);
  return await sendOutput(api, exchange, path, () => [streams.stdout, streams.stderr], headers);
}

/** Streams new output from the sandbox's files. Any number of clients can attach. */
async function streamOutputFiles(
  api: AgentApi,
  exchange: Exchange<AgentCall>,
  path: ContainerPath,
): Promise<HandlerResult<AgentResponse>> {
  const attached = api.agent.containers.attached(path);
  if (attached === undefined) return notRunning(path);
  // Permission to attach is sufficient here: it does not require access to the rest of the sandbox.
  const files = sandboxFileSource(api.workDirectory);
  const open = (name: string) => files.open(join(attached.sandbox, name));
  const [stdout, stderr] = [await open("stdout"), attached.hasTerminal ? null : await open("stderr")];
  const offsetHeader = stdout.ok ? { [OUTPUT_OFFSET_HEADER]: stdout.value.size } : {};
  const follow = (file: typeof stderr, finished: AbortSignal) =>
    file?.ok ? followOutput(api.logs, file.value, finished) : null;
  return await sendOutput(
    api,
    exchange,
    path,
    (finished) => [follow(stdout, finished), follow(stderr, finished)],
    offsetHeader,
  );
}

type Output = AsyncIterable<unknown> | null;

/** @param outputs opens stdout and stderr, which may continue briefly after the container exits */
async function sendOutput(
  api: AgentApi,
  { stream, closed }: Exchange<AgentCall>,
  path: ContainerPath,
  outputs: (finished: AbortSignal) => readonly [stdout: Output, stderr: Output],
  headers: Readonly<Record<string, number>> = {},
): Promise<null> {
  const response = stream(messageTypes.AgentProcessIO, headers);
  // Mesos' ProcessIO has no error message.
  response.explainEndWith((reason) => ({
    type: "DATA",
    data: { type: "STDERR", data: Buffer.from(`${reason}\r\n`) },
  }));
  const sendHeartbeat = (): void => response.send(heartbeat());
  sendHeartbeat();
  const heartbeatTimer = setInterval(sendHeartbeat, PROCESS_IO_HEARTBEAT_MS);
  const finished = AbortSignal.any([api.exitSignal(path), closed]);
  const [stdout, stderr] = outputs(finished);
  const copies = [copy(stdout, "STDOUT", response), copy(stderr, "STDERR", response)];
  await Promise.race([
    Promise.all([...copies, aborted(finished)]),
    aborted(finished).then(() => (closed.aborted ? undefined : waitForRemainingOutput(response))),
  ]);
  clearInterval(heartbeatTimer);
  response.close();
  return null;
}

/** A leftover process may hold the output open, so the wait is limited. A slow client extends it. */
async function waitForRemainingOutput(response: MessageStream<AgentProcessIO>): Promise<void> {
  for (let round = 0; round < SESSION_OUTPUT_ROUNDS_MAX; round++) {
    await pause(SESSION_OUTPUT_MS_MAX);
    if (!response.needsDrain) return;
    await response.drained();
  }
}

function notRunning(path: ContainerPath): TextResponse {
  return {
    status: 404,
    text: `Container '${path.join(".")}' is not running, or writes to another container's output`,
  };
}

/** The listener is removed after the abort, because it would keep a signal of `AbortSignal.any` alive. */
function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}

async function copy(
  source: Output,
  type: "STDOUT" | "STDERR",
  response: MessageStream<AgentProcessIO>,
): Promise<void> {
  if (source === null) return;
  try {
    for await (const data of source) {
      response.send({ type: "DATA", data: { type, data: data as Uint8Array } });
      await response.drained();
    }
  } catch {
    // The pipe broke because the container exited.
  }
}

function heartbeat(): AgentProcessIO {
  const interval = { nanoseconds: BigInt(PROCESS_IO_HEARTBEAT_MS) * NANOSECONDS_PER_MS };
  return { type: "CONTROL", control: { type: "HEARTBEAT", heartbeat: { interval } } };
}

/**
 * The first message names the container. The following ones carry its input, up to an empty chunk, which is EOF. The
 * end of the request is EOF only for a session: other containers keep their input open for the next client.
 */
export async function attachInput(
  { agent }: AgentApi,
  { call, following }: Exchange<AgentCall>,
): Promise<HandlerResult<AgentResponse>> {
  const id = call.attach_container_input?.container_id;
  if (id === undefined)
    return { status: 400, text: "Expecting 'attach_container_input.container_id' to be present" };
  const path = toContainerPath(id);
  const streams = agent.containers.streams(path);
  const attached = agent.containers.attached(path);
  const input: TerminalInput | undefined = streams ?? attached?.terminalInput();
  if (input === undefined) return attached === undefined ? notRunning(path) : withoutInput(path);
  try {
    for await (const next of following) {
      const io = next.attach_container_input?.process_io;
      if (io !== undefined) await writeInput(input, io);
      if (io?.data?.data?.length === 0 && attached?.hasTerminal === false) await input.close?.();
    }
  } finally {
    input.stdin.end();
  }
  // The input of the client's next request must not overtake this one's.
  if (streams === undefined) await streamFinished(input.stdin).catch(() => undefined);
  return EMPTY_OK;
}

function withoutInput(path: ContainerPath): TextResponse {
  const text = `Container '${path.join(".")}' accepts no input: it was launched without a terminal or 'interactive', or its input is closed`;
  return { status: 400, text };
}

async function writeInput(
  { stdin, resize }: Pick<ContainerStreams, "stdin" | "resize">,
  { data, control }: AgentProcessIO,
): Promise<void> {
  if (control?.tty_info !== undefined) await resize(terminalSize(control.tty_info));
  const bytes = data?.data;
  if (bytes === undefined || stdin.writableEnded || stdin.destroyed) return;
  if (bytes.length === 0) stdin.end();
  else if (!stdin.write(bytes)) await firstEvent(stdin, ["drain", "close"]);
}
