// The logs of a service or a task.
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Call } from "../http/route.ts";
import { encodeOutput, reportUnconfirmedAccess, send, streamContentType } from "../streams/frames.ts";
import { readLines } from "../streams/log-lines.ts";
import { encodeLine, type LogsRequest, parseLogsRequest } from "../streams/logs.ts";
import { SERVICE_LOGS_POLL_MS } from "./limits.ts";
import type { Service, SwarmTask } from "./model.ts";
import { tasksOf } from "./tasks.ts";

const LIVE_STATES: ReadonlySet<string> = new Set(["starting", "running"]);
const ENDED_STATES: ReadonlySet<string> = new Set(["complete", "failed"]);

/** @param taskId selects one task */
export async function sendLogs(call: Call, service: Service, taskId?: string): Promise<undefined> {
  const { engine, response, signal } = call;
  const request = parseLogsRequest(call.query, engine.clock.wallMs());
  const readers = new Map<string, Promise<void>>();
  let tasks: readonly SwarmTask[] = [];
  response.setHeader("Content-Type", streamContentType(hasTerminal(service), call.version));
  reportUnconfirmedAccess(response, hasTerminal(service));
  response.flushHeaders();
  for (let current: Service | undefined = service; current !== undefined && !signal.aborted;) {
    tasks = tasksOf(current).filter(({ id }) => taskId === undefined || id === taskId);
    for (const task of tasks) {
      if (readers.has(task.id) || !(LIVE_STATES.has(task.state) || ENDED_STATES.has(task.state))) continue;
      const isRunning = () => tasks.some(({ id, state }) => id === task.id && LIVE_STATES.has(state));
      readers.set(task.id, sendTaskLogs(call, request, task, isRunning));
    }
    if (!request.follow) break;
    await delay(engine.clock, SERVICE_LOGS_POLL_MS, signal);
    current = engine.services.list(service.namespace).find(({ id }) => id === service.id);
  }
  if (request.follow) tasks = [];
  await Promise.all(readers.values());
  response.end();
  return undefined;
}

function hasTerminal({ spec }: Service): boolean {
  return spec.TaskTemplate.ContainerSpec.TTY === true;
}

/** Reports an error in the stream instead of rejecting. */
async function sendTaskLogs(call: Call, request: LogsRequest, task: SwarmTask, isRunning: () => boolean) {
  const { engine, response, signal } = call;
  const { service, agentId = "" } = task;
  const isTerminal = hasTerminal(service);
  const attributes = Object.entries({ node: agentId, service: service.id, task: task.id })
    .map(([kind, id]) => `com.docker.swarm.${kind}.id=${id}`)
    .join(",");
  try {
    const agent = await engine.agents.find(agentId);
    if (agent?.isActive !== true) return;
    const path = `/frameworks/${service.state.frameworkId}/executors/${task.taskId}/runs/latest`;
    const query = {
      stream: request.stream,
      since: request.since,
      tail: request.tail,
      follow: request.follow && isRunning(),
    };
    for await (const lines of readLines(engine, [{ agent: agent.address, path, isRunning }], query, signal)) {
      const selected = lines.filter(
        ({ time }) => time >= (request.since ?? 0) && time <= (request.until ?? time),
      );
      await send(
        response,
        Buffer.concat(selected.map((line) => encodeLine(line, request, isTerminal, attributes))),
      );
    }
  } catch (error) {
    const message = Buffer.from(`Error grabbing logs: ${errorMessage(error)}\n`);
    await send(response, encodeOutput(isTerminal, "error", message)).catch(() => undefined);
  }
}
