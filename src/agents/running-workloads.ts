// Lists the workloads that are still running when the agent starts, without modifying them. The host module checks them
// against the current configuration; if they are incompatible, the agent does not start.
import type { Resource } from "../contract/types.ts";
import { type ContainerRecord, isTerminal } from "./checkpoints/records.ts";
import type { Runtime } from "./runtime.ts";
import { type Core, tasksIn } from "./supervisor/core.ts";

/** A running container. */
export interface RunningWorkload {
  /** A description for messages: the task, or the executor and its tasks. */
  readonly name: string;
  /** The resources that the framework requested for it. */
  readonly resources: readonly Resource[];
  /** The sandbox's absolute path at launch, and under the current work directory. */
  readonly sandbox: { readonly launched: string; readonly now: string };
  /** The `host:port` at which the executor connects to the agent; null for a command task. */
  readonly agentEndpoint: string | null;
  /** The agent's current runtime manages the container. */
  readonly isManagedByRuntime: boolean;
}

/**
 * The configuration is incompatible with the running workloads, or the master rejected it. Nothing has been modified.
 */
export class AgentRejected extends Error {}

export async function listRunningWorkloads(
  core: Core,
  runtime: Runtime,
): Promise<readonly RunningWorkload[]> {
  const live = [...core.containers.values()].filter(({ phase }) => phase !== "ended");
  const inspections = live.map(async (container): Promise<readonly RunningWorkload[]> => {
    const presence = await runtime.inspect(container.containerId, container.pid);
    return presence === "ended"
      ? []
      : [{ ...describeWorkload(core, container), isManagedByRuntime: presence === "running" }];
  });
  return (await Promise.all(inspections)).flat();
}

function describeWorkload(
  core: Core,
  container: ContainerRecord,
): Omit<RunningWorkload, "isManagedByRuntime"> {
  const { executor, spec, sandbox } = container;
  const tasks = tasksIn(core, container.containerId).filter(({ state }) => !isTerminal(state));
  const names = tasks.map(({ taskId }) => `task "${taskId}"`);
  return {
    name: executor === null ? names.join(", ") : [`executor "${container.executorId}"`, ...names].join(", "),
    resources: [...(executor?.resources ?? []), ...tasks.flatMap(({ info }) => info.resources ?? [])],
    sandbox: { launched: spec.sandbox, now: core.settings.absoluteSandbox(sandbox) },
    agentEndpoint: executor === null ? null : (spec.environment.MESOS_AGENT_ENDPOINT ?? null),
  };
}
