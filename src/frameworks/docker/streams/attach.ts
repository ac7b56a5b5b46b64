// POST /containers/{id}/attach and /resize.

import type { LogStream } from "../../../contract/task-logs.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { EOF, type InputResult, sendInput, type TerminalWindow } from "../../sdk/agent/index.ts";
import { containerEvent } from "../core/events.ts";
import type { Engine } from "../engine.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { booleanParam, integerParam, textParam } from "../http/query.ts";
import type { Call, Reply } from "../http/route.ts";
import type { Container, Run } from "../model.ts";
import { findPlainContainer } from "../swarm/containers/lookup.ts";
import { detachKeysOf, HijackedClient } from "./hijacked.ts";
import { DOCKER_STREAM_RETRY_MS, TERMINAL_SIZE_MAX } from "./limits.ts";
import { streamParam } from "./logs.ts";
import { type OutputQuery, readOutput, sourceOf } from "./output.ts";
import { isRunning, liveRun, nextRun, requireLiveRun } from "./runs.ts";
import { attendWait } from "./waiting-start.ts";

const BEGINNING = { stdout: 0, stderr: 0 } as const;

interface Attachment {
  readonly engine: Engine;
  readonly container: Container;
  readonly client: HijackedClient;
  /** Undefined for both, null for none. */
  readonly stream: LogStream | undefined | null;
}

export async function attachContainer(call: Call): Promise<undefined> {
  const { engine, query } = call;
  const detachKeys = detachKeysOf(textParam(query, "detachKeys"));
  const container = await findPlainContainer(call);
  assertAttachable(container);
  const { Tty, OpenStdin } = container.definition.config;
  const replays = booleanParam(query, "logs") && container.definition.hostConfig.LogConfig?.Type !== "none";
  const follows = booleanParam(query, "stream");
  const hasInput = follows && OpenStdin && booleanParam(query, "stdin");
  const current = follows ? liveRun(container) : undefined;
  // Before the response, because the client then acts on the container and expects the resulting output.
  const from = current === undefined || replays ? BEGINNING : await endOfOutput(call, container, current);
  const client = new HijackedClient(call, Tty, hasInput);
  const upcoming = current ?? (follows ? nextRun(engine, container, client.signal) : undefined);
  const endWait =
    current === undefined && follows ? attendWait(call, container, client, hasInput) : undefined;
  const endOutput = follows ? engine.attachments.add(container.id) : undefined;
  const attachment = { engine, container, client, stream: streamParam(query) };
  engine.events.emit(containerEvent(container, "attach"));
  try {
    for (const run of replays ? container.runs : []) {
      if (run.taskId !== current?.taskId) await copyOutput(attachment, run, { follow: false });
    }
    const run = await upcoming;
    endWait?.();
    if (run === undefined) return undefined;
    if (hasInput) copyInput(attachment, run, detachKeys).catch((error: unknown) => fail(client, error));
    // A replay starts wherever rotation has left it.
    await copyOutput(attachment, run, { follow: true, from: replays && run === current ? undefined : from });
  } catch (error) {
    fail(client, error);
  } finally {
    endWait?.();
    client.end();
    endOutput?.();
  }
  return undefined;
}

function assertAttachable({ id, status }: Container): void {
  if (status === "paused")
    throw new EngineError(409, `container ${id} is paused, unpause the container before attach`);
  if (status === "restarting")
    throw new EngineError(409, `container ${id} is restarting, wait until the container is running`);
}

function fail(client: HijackedClient, error: unknown): void {
  void client.write("error", Buffer.from(`${errorMessage(error)}\n`));
  client.end();
}

async function endOfOutput(
  { engine, signal }: Call,
  { id }: Container,
  run: Run,
): Promise<OutputQuery["from"]> {
  let end: OutputQuery["from"];
  const onStart: OutputQuery["onStart"] = (offsets) => {
    end = offsets;
  };
  await readOutput(engine, sourceOf(engine, id, run), { tail: 0, follow: false, onStart }, signal).next();
  return end;
}

async function copyOutput(
  { engine, container, client, stream }: Attachment,
  run: Run,
  query: OutputQuery,
): Promise<void> {
  const source = sourceOf(engine, container.id, run);
  for await (const chunk of readOutput(
    engine,
    source,
    { ...query, stream: stream ?? undefined },
    client.signal,
  )) {
    if (stream === null) continue;
    if (chunk.missed > 0 && query.follow)
      throw new Error(
        `the client is too far behind: log rotation has discarded ${chunk.missed} bytes of ${chunk.stream}`,
      );
    await client.write(chunk.stream, chunk.bytes);
  }
}

/** As in Docker, the end of the input closes the container's stdin if it has StdinOnce, and otherwise detaches. */
async function copyInput(
  { engine, container, client }: Attachment,
  run: Run,
  detachKeys: Uint8Array | undefined,
): Promise<void> {
  const { Tty, StdinOnce } = container.definition.config;
  const closesStdin = StdinOnce && !Tty;
  const forward = async (bytes: Uint8Array): Promise<void> => {
    if ((await deliver(engine, container.id, run, bytes)) !== "interrupted" || Tty) return;
    throw new Error(`the connection to agent ${run.agentAddress} broke, and a part of the input may be lost`);
  };
  try {
    if ((await client.copyInput(forward, detachKeys)) === "detached")
      engine.events.emit(containerEvent(container, "detach"));
  } finally {
    while (closesStdin && (await deliver(engine, container.id, run, EOF)) === "interrupted")
      await delay(engine.clock, DOCKER_STREAM_RETRY_MS, engine.signal);
  }
  if (!closesStdin) client.end();
}

/** Waits for an agent that is restarting. */
async function deliver(engine: Engine, id: string, run: Run, input: Uint8Array): Promise<InputResult> {
  const { agentClient, clock, signal } = engine;
  while (!signal.aborted && isRunning(engine, id, run)) {
    const result = await sendInput(agentClient, run.agentAddress, { value: run.containerId ?? "" }, input);
    if (result !== "unavailable") return result;
    await delay(clock, DOCKER_STREAM_RETRY_MS, signal);
  }
  return "closed";
}

export function windowParam(query: URLSearchParams): TerminalWindow {
  const [rows = 0, columns = 0] = ["h", "w"].map((name) => {
    const size = integerParam(query, name) ?? -1;
    if (size >= 0 && size <= TERMINAL_SIZE_MAX) return size;
    throw invalid(`invalid value for ${name}: expected an integer from 0 to ${TERMINAL_SIZE_MAX}`);
  });
  return { rows, columns };
}

export async function resizeContainer({ engine, caller, params, query, signal }: Call): Promise<Reply> {
  const window = windowParam(query);
  const container = engine.containers.find(caller.namespace, params.id ?? "");
  const { agentAddress, containerId: value } = requireLiveRun(container);
  if (container.definition.config.Tty) {
    const result = await sendInput(engine.agentClient, agentAddress, { value }, window, signal);
    if (result === "unavailable" || result === "interrupted")
      throw new EngineError(503, `agent ${agentAddress} is unavailable`);
  }
  engine.events.emit(
    containerEvent(container, "resize", { height: String(window.rows), width: String(window.columns) }),
  );
  return { status: 200 };
}
