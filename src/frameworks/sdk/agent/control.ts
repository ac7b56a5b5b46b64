// Acts on a running container. `agent` is `host:port`. The functions throw an AgentError if the agent refuses, with the
// status 404 if the container is not running.
import {
  CONTROL_PATHS,
  type ContainerProcess,
  type ContainerStatistics,
  type LimitChange,
} from "../../../contract/container-control.ts";
import type { AgentClient } from "./client.ts";

/** Sends a signal to process 1. Unlike a kill, it leaves the task running if the process survives it. */
export function signalContainer(
  client: AgentClient,
  agent: string,
  container: string,
  signal: number,
): Promise<void> {
  return client.json(agent, { method: "POST", path: CONTROL_PATHS.signal, query: { container, signal } });
}

/** Idempotent. The agent resumes a paused container in order to kill it. */
export function pauseContainer(client: AgentClient, agent: string, container: string): Promise<void> {
  return client.json(agent, { method: "POST", path: CONTROL_PATHS.pause, query: { container } });
}

/** Idempotent. */
export function resumeContainer(client: AgentClient, agent: string, container: string): Promise<void> {
  return client.json(agent, { method: "POST", path: CONTROL_PATHS.resume, query: { container } });
}

/** The status is 409 if the container uses more memory than the new limit. */
export function resizeContainer(
  client: AgentClient,
  agent: string,
  container: string,
  change: LimitChange,
): Promise<void> {
  return client.json(agent, { method: "POST", path: CONTROL_PATHS.limits, query: { container, ...change } });
}

export function listProcesses(
  client: AgentClient,
  agent: string,
  container: string,
): Promise<readonly ContainerProcess[]> {
  return client.json(agent, { path: CONTROL_PATHS.processes, query: { container } });
}

export function readStatistics(
  client: AgentClient,
  agent: string,
  container: string,
): Promise<ContainerStatistics> {
  return client.json(agent, { path: CONTROL_PATHS.statistics, query: { container } });
}
