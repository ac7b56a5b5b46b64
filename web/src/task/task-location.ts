// Finds a task's agent, sandbox and container, which the agent's API calls need.
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { proxyRequest } from "../api/proxy.ts";
import { isRecording } from "../recording.ts";

export interface TaskLocation {
  readonly agentId: string;
  /** The virtual path of the sandbox, as the agent's file API expects it. */
  readonly sandbox: string;
  /** The IDs of the task's container and its parents, outermost first. Empty until the task has a container. */
  readonly containers: readonly string[];
  /** Whether the task was launched with a TTY. */
  readonly hasTerminal: boolean;
}

export interface ContainerId {
  readonly value: string;
  readonly parent?: ContainerId;
}

interface MesosTask {
  readonly executor_id: string;
  readonly slave_id: string;
  readonly container?: { readonly tty_info?: object };
  readonly statuses?: readonly {
    readonly container_status?: { readonly container_id?: ContainerId };
  }[];
}

interface TaskRef {
  readonly frameworkId: string;
  readonly id: string;
  readonly agentId: string;
}

const RETRY_MS = 2_000;

export function useTaskLocation({ frameworkId, id, agentId, state }: TaskRef & { readonly state: string }) {
  const { data, failureReason } = useQuery({
    // The state is in the key because a task gets its container when it starts.
    queryKey: ["task-location", frameworkId, id, agentId, state],
    queryFn: () => fetchTaskLocation({ frameworkId, id, agentId }),
    placeholderData: keepPreviousData,
    // With `select`, an equal result keeps its identity across keys, so that an open shell stays open.
    select: (taskLocation) => taskLocation,
    enabled: !isRecording(),
    retry: true,
    retryDelay: RETRY_MS,
  });
  return { taskLocation: data ?? null, error: failureReason?.message ?? null };
}

/** Falls back to the latest run of the executor if the leader no longer knows the task. */
export async function fetchTaskLocation({ frameworkId, id, agentId }: TaskRef): Promise<TaskLocation> {
  const search = new URLSearchParams({ framework_id: frameworkId, task_id: id });
  const [task] = (await proxyRequest<{ tasks: readonly MesosTask[] }>(`leader/tasks?${search}`)).tasks;
  const containers: string[] = [];
  let container = task?.statuses?.findLast(({ container_status }) => container_status?.container_id)
    ?.container_status?.container_id;
  for (; container !== undefined; container = container.parent) containers.unshift(container.value);
  const executor = task?.executor_id || id;
  const run = containers.length === 0 ? "latest" : containers.join("/containers/");
  return {
    agentId: task?.slave_id ?? agentId,
    sandbox: `/frameworks/${frameworkId}/executors/${executor}/runs/${run}`,
    containers,
    hasTerminal: task?.container?.tty_info !== undefined,
  };
}

/** @param path container IDs, outermost first */
export function toContainerId(path: readonly string[]): ContainerId {
  const parents = path.slice(0, -1);
  const value = path.at(-1) ?? "";
  return parents.length === 0 ? { value } : { value, parent: toContainerId(parents) };
}
