// Sessions in containers, and attaching to a container's input and output. A session lasts as long as the connection
// that launched it. Its input arrives on a separate connection.
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { messageTypes } from "../../contract/message-types.ts";
import type { AgentCall, AgentProcessIO, AgentResponse } from "../../contract/types.ts";
import { EMPTY_OK, type TextResponse } from "../../http/responses.ts";
import { requestedTerminal, terminalSize } from "../container-spec/terminal.ts";
import { PROCESS_IO_HEARTBEAT_MS, SESSION_OUTPUT_MS_MAX, SESSION_RETENTION_MS } from "../limits.ts";
import type { ContainerStreams } from "../runtime.ts";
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
  return await streamOutput(api, exchange, path);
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
): Promise<HandlerResult<AgentResponse>> {
  const { containers } = api.agent;
  const streams = containers.streams(path);
  if (streams === undefined) return await streamOutputFiles(api, exchange, path);
  if (streamsBeingRead.has(streams))
    return { status: 400, text: "Another client is already reading the container's output" };
  streamsBeingRead.add(streams);
  return await sendOutput(api, exchange, path, () => [streams.stdout, streams.stderr]);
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
  const sendHeartbeat = (): void => response.send(heartbeat());
  sendHeartbeat();
  const heartbeatTimer = setInterval(sendHeartbeat, PROCESS_IO_HEARTBEAT_MS);
  const finished = AbortSignal.any([api.exitSignal(path), closed]);
  const [stdout, stderr] = outputs(finished);
  const copies = [copy(stdout, "STDOUT", response), copy(stderr, "STDERR", response)];
  await Promise.race([
    Promise.all([...copies, aborted(finished)]),
    // A leftover process may hold the output open.
    aborted(finished).then(() => (closed.aborted ? undefined : pause(SESSION_OUTPUT_MS_MAX))),
  ]);
  clearInterval(heartbeatTimer);
  response.close();
  return null;
}

function notRunning(path: ContainerPath): TextResponse {
  return {
    status: 404,
    text: `Container '${path.join(".")}' is not running, or writes to another container's output`,
  };
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve());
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
 * The first message names the container. The following ones carry its input, up to an empty chunk or the end of the
 * request.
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
  const terminalInput = attached?.terminalInput();
  const input =
    streams === undefined
      ? terminalInput && { stdin: terminalInput.stdin, resize: terminalInput.resize }
      : streams;
  if (input === undefined) return attached === undefined ? notRunning(path) : withoutTerminal(path);
  for await (const next of following) {
    const io = next.attach_container_input?.process_io;
    if (io !== undefined) await writeInput(input, io);
  }
  input.stdin.end();
  return EMPTY_OK;
}

function withoutTerminal(path: ContainerPath): TextResponse {
  const text = `Container '${path.join(".")}' accepts no input: it was launched without a terminal`;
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
  else if (!stdin.write(bytes)) await writable(stdin);
}

function writable(stdin: ContainerStreams["stdin"]): Promise<void> {
  return new Promise((resolve) => void stdin.once("drain", resolve).once("close", resolve));
}
