// Reads a task's output from its agent, and continues at the same byte after the agent has restarted.
import { LOGS_PATH, type LogOffsets, type LogStream } from "../../../contract/task-logs.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { AgentError, readLogMessages } from "../../sdk/agent/index.ts";
import type { Engine, EngineBase } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import type { Run } from "../model.ts";
import { DOCKER_STREAM_GRACE_MS, DOCKER_STREAM_RETRY_MS } from "./limits.ts";
import { isRunning } from "./runs.ts";

/** A reader may stop just as the response ends, and its connection must not serve the next request. */
const NO_REUSE = { Connection: "close" };

export interface OutputSource {
  /** `host:port` of the agent. */
  readonly agent: string;
  /** The sandbox's path in the agent's files API. */
  readonly path: string;
  isRunning(): boolean;
}

export interface OutputQuery {
  /** Both if omitted. */
  readonly stream?: LogStream | undefined;
  readonly from?: LogOffsets | undefined;
  /** Lines per stream. */
  readonly tail?: number | undefined;
  readonly since?: number | undefined;
  /** Continue until the task has exited. */
  readonly follow: boolean;
  /** Called once, when the agent has determined where the output starts. */
  readonly onStart?: (offsets: LogOffsets) => void;
}

export interface OutputChunk {
  readonly stream: LogStream;
  readonly time: number;
  readonly bytes: Buffer;
  /** The number of bytes before this chunk that rotation discarded before they were read. */
  readonly missed: number;
}

export function sourceOf(engine: Engine, id: string, run: Run): OutputSource {
  return {
    agent: run.agentAddress,
    path: `/frameworks/${run.frameworkId ?? engine.frameworkId()}/executors/${run.taskId}/runs/latest`,
    isRunning: () => isRunning(engine, id, run),
  };
}

/** Yields nothing if the sandbox does not exist. Ends when the signal is aborted. @throws EngineError 503 */
export async function* readOutput(
  { agentClient, clock }: EngineBase,
  source: OutputSource,
  { stream, from, tail, since, follow, onStart }: OutputQuery,
  signal: AbortSignal,
): AsyncGenerator<OutputChunk> {
  let cursor: LogOffsets | undefined;
  for (let graceMs = follow ? DOCKER_STREAM_GRACE_MS : 0; !signal.aborted;) {
    try {
      const start = cursor ?? {
        ...from,
        tail,
        since: since === undefined ? undefined : Math.max(0, Math.floor(since)),
      };
      const query = { path: source.path, stream, follow, ...start };
      for await (const message of readLogMessages(
        await agentClient.stream(source.agent, { path: LOGS_PATH, query, signal, headers: NO_REUSE }),
      )) {
        if ("start" in message) {
          if (cursor === undefined) onStart?.(message.start);
          cursor ??= { ...(from ?? message.start) };
        } else if (cursor !== undefined) {
          const bytes = Buffer.from(message.data, "base64");
          const missed = Math.max(0, message.offset - cursor[message.stream]);
          cursor[message.stream] = message.offset + bytes.length;
          yield { stream: message.stream, time: Math.floor(message.time), bytes, missed };
        }
      }
      return;
    } catch (error) {
      if (signal.aborted || (error instanceof AgentError && error.status === 404)) return;
      if (!source.isRunning()) graceMs -= DOCKER_STREAM_RETRY_MS;
      if (graceMs <= 0 || (error instanceof AgentError && error.status !== 503))
        throw new EngineError(
          503,
          `cannot read the container's output from agent ${source.agent}: ${errorMessage(error)}`,
        );
      await delay(clock, DOCKER_STREAM_RETRY_MS, signal);
    }
  }
}
