// The routes that act on one running container: signals, pausing, limits, processes and statistics.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Permission } from "../../access/actions.ts";
import {
  CONTROL_PATHS,
  type ContainerStatistics,
  type LimitChange,
} from "../../contract/container-control.ts";
import { sendText, writeResponseHead } from "../../http/responses.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { asId } from "../../kernel/ids.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { checkLimitChange, withinNamespace } from "../policy/namespace-limits.ts";
import type { ContainerControls, ContainerLimits } from "../runtime.ts";
import { listProcesses, readCounters } from "../runtimes/cgroups/inspection.ts";
import { isAlive, readStat } from "../runtimes/proc.ts";
import type { AgentApi } from "./api.ts";
import { containerSubject } from "./subjects.ts";

export const SIGNAL_MAX = 64;
/** Below these, the container could not run. */
const LIMIT_MINIMUMS: Required<LimitChange> = { cpuQuotaMillis: 10, memoryBytes: 6 * 1024 * 1024, pids: 1 };

type Action = (api: AgentApi, container: ContainerRecord, query: URLSearchParams) => Promise<unknown>;

class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export const CONTROL_HANDLERS = {
  [CONTROL_PATHS.signal]: handler("kill_nested_containers", signal),
  [CONTROL_PATHS.pause]: handler("kill_nested_containers", pause),
  [CONTROL_PATHS.resume]: handler("kill_nested_containers", (api, container) =>
    controlsOf(api, container).resume(),
  ),
  [CONTROL_PATHS.limits]: handler("kill_nested_containers", changeLimits),
  // Command lines can be as confidential as the output.
  [CONTROL_PATHS.processes]: handler("attach_containers_output", (_api, { containerId, pid }) =>
    listProcesses(containerId, pid),
  ),
  [CONTROL_PATHS.statistics]: handler("view_containers", statistics),
};

function handler(permission: Permission, act: Action) {
  return async (api: AgentApi, request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const query = new URL(request.url ?? "/", "http://agent").searchParams;
    const id = query.get("container") ?? "";
    if (id === "")
      return sendText(response, { status: 400, text: "Expecting 'container=value' in query.\n" });
    const container = api.agent.state.containers.get(asId(id));
    if (container === undefined) return sendText(response, { status: 404, text: notRunning(id).message });
    const object = containerSubject(api.agent.state, rootOf(api, container));
    const denial = api.client?.authorize([{ permission, object }]) ?? null;
    if (denial !== null) return sendText(response, denial);
    try {
      if (container.phase !== "running" || container.pid <= 0) throw notRunning(id);
      const result = await act(api, container, query);
      writeResponseHead(response, 200, { "Content-Type": "application/json" });
      response.end(JSON.stringify(result));
    } catch (error) {
      sendText(response, {
        status: error instanceof Refusal ? error.status : 500,
        text: errorMessage(error),
      });
    }
  };
}

export function rootOf(api: AgentApi, container: ContainerRecord): ContainerRecord {
  const parent = container.parent && api.agent.state.containers.get(container.parent);
  return parent ? rootOf(api, parent) : container;
}

function notRunning(id: string): Refusal {
  return new Refusal(404, `Container '${id}' is not running`);
}

function controlsOf({ agent }: AgentApi, { containerId, spec }: ContainerRecord): ContainerControls {
  const controls = agent.controls(containerId);
  if (controls !== undefined) return controls;
  if (spec.image !== undefined && spec.inside === undefined) throw notRunning(containerId);
  throw new Refusal(400, `Container '${containerId}' has no image of its own, so it can only be killed`);
}

function integerIn(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name)?.trim();
  if (text === undefined) return undefined;
  if (!/^\d{1,15}$/.test(text)) throw new Refusal(400, `Expecting '${name}' to be a non-negative integer`);
  return Number(text);
}

/** The container may have exited before the agent has learned of it. */
async function pause(api: AgentApi, container: ContainerRecord): Promise<void> {
  try {
    await controlsOf(api, container).pause();
  } catch (error) {
    const stat = await readStat(container.pid);
    throw stat !== undefined && (await isAlive(stat)) ? error : notRunning(container.containerId);
  }
}

async function signal(api: AgentApi, container: ContainerRecord, query: URLSearchParams): Promise<void> {
  const number = integerIn(query, "signal") ?? 0;
  if (number < 1 || number > SIGNAL_MAX)
    throw new Refusal(400, `Expecting 'signal' to be from 1 to ${SIGNAL_MAX}`);
  await signalForUser(api.agent, container.containerId, controlsOf(api, container), number);
}

export function signalForUser(
  agent: AgentApi["agent"],
  id: string,
  controls: ContainerControls,
  signal: number,
): Promise<void> {
  // The signal must not wait for the agent's disk.
  agent.containers.call({ do: "record-signal", path: [id], signal }).catch(() => undefined);
  return controls.signal(signal);
}

async function changeLimits(
  { agent }: AgentApi,
  container: ContainerRecord,
  query: URLSearchParams,
): Promise<void> {
  if (container.kind !== "command")
    throw new Refusal(
      400,
      "Only the limits of a task's own container can be changed, not those of an executor or a pod",
    );
  const [cpuQuotaMillis, memoryBytes, pids] = Object.entries(LIMIT_MINIMUMS).map(([name, minimum]) => {
    const value = integerIn(query, name);
    if (value !== undefined && value !== 0 && value < minimum)
      throw new Refusal(400, `Expecting '${name}' to be 0 or at least ${minimum}`);
    return value;
  });
  const refusal = checkLimitChange(agent.state, container, { memoryBytes, pids });
  if (refusal !== null) throw new Refusal(403, refusal);
  const limits: ContainerLimits = {
    ...(container.limits ?? container.spec.limits),
    ...(cpuQuotaMillis === undefined ? {} : { cpuHard: cpuQuotaMillis > 0, cpuQuotaMillis }),
    ...(memoryBytes === undefined ? {} : { memoryBytes }),
    ...(pids === undefined ? {} : { pids }),
  };
  // With cgroup v2, the kernel would accept the limit and kill the container.
  const used = (await agent.usage(container.containerId))?.mem_rss_bytes ?? 0;
  if (memoryBytes !== undefined && memoryBytes > 0 && memoryBytes < used)
    throw new Refusal(409, `The container uses ${used} bytes of memory, which is more than the new limit`);
  await agent.resize(container.containerId, withinNamespace(agent.state, container, limits));
}

async function statistics(
  { agent }: AgentApi,
  { containerId, pid }: ContainerRecord,
): Promise<ContainerStatistics> {
  const [usage, counters] = await Promise.all([agent.usage(containerId), readCounters(containerId, pid)]);
  if (usage === null) throw notRunning(containerId);
  return { usage, ...counters };
}
