// Stops and signals the containers of tasks. As in Swarm, the service's restart policy then applies to the exit.
import { parseSignal } from "../../../../contract/container-options/signals.ts";
import { delay } from "../../../../kernel/concurrency/timers.ts";
import { signalContainer } from "../../../sdk/agent/index.ts";
import { STOP_SECONDS_DEFAULT } from "../../containers/limits.ts";
import { SIGKILL } from "../../core/transitions.ts";
import type { StopOptions } from "../../engine.ts";
import { EngineError, invalid } from "../../http/errors.ts";
import type { Call } from "../../http/route.ts";
import { askAgent } from "../../monitoring/ask-agent.ts";
import { TASK_EXIT_POLL_MS, TASK_KILL_WAIT_MS_MAX } from "../limits.ts";
import type { TaskContainer } from "../model.ts";

/** With SIGKILL, resolves when the container has exited. */
export async function killTask(call: Call, task: TaskContainer, signal: number): Promise<void> {
  if (task.status !== "running") throw new EngineError(409, `container ${task.id} is not running`);
  await send(call, task, signal);
  if (signal === SIGKILL) await waitForExit(call, task, TASK_KILL_WAIT_MS_MAX);
}

/** @returns false if it was not running */
export async function stopTask(call: Call, task: TaskContainer, options: StopOptions): Promise<boolean> {
  if (task.status !== "running") return false;
  const { StopSignal = "TERM", StopTimeout = STOP_SECONDS_DEFAULT } = task.definition.config;
  const { signal: name = StopSignal, seconds = StopTimeout } = options;
  const signal = parseSignal(name);
  if (signal === undefined) throw invalid(`invalid signal: ${name}`);
  await send(call, task, signal);
  const hasExited = await waitForExit(call, task, seconds < 0 ? Infinity : seconds * 1_000);
  if (!hasExited && !call.signal.aborted) await killTask(call, task, SIGKILL);
  return true;
}

function send({ engine }: Call, task: TaskContainer, signal: number): Promise<void> {
  return askAgent(engine, task, (client, agent, id) => signalContainer(client, agent, id, signal));
}

async function waitForExit(
  { engine, signal }: Call,
  { id }: TaskContainer,
  timeoutMs: number,
): Promise<boolean> {
  const { clock, tasks } = engine;
  const deadline = clock.monotonicMs() + timeoutMs;
  while (tasks.get(id)?.status === "running") {
    if (signal.aborted || clock.monotonicMs() >= deadline) return false;
    await delay(clock, TASK_EXIT_POLL_MS, signal);
  }
  return true;
}
