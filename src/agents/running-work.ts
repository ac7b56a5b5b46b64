// Lists the workloads that are still running when the agent starts, without modifying them. The host module checks them
// against the current configuration; if they are incompatible, the agent does not start.
import type { Resource } from "../contract/types.ts";
import { type Core, tasksIn } from "./core.ts";
import { type ContainerRecord, isTerminal } from "./records.ts";
import type { Runtime } from "./runtime.ts";

/** A running container. */
export interface RunningWork {
  /** A description for messages: the task, or the executor and its tasks. */
  readonly name: string;
  /** The resources that the framework requested for it. */
  readonly resources: readonly Resource[];
  /** The sandbox's absolute path at launch, and under the current work directory. */
  readonly sandbox: { readonly launched: string; readonly now: string };
  /** The `host:port` at which the executor connects to the agent; null for a command task. */
  readonly agentEndpoint: string | null;
  /** The agent's current runtime manages the container. */
  readonly isWithinReach: boolean;
}

/**
 * The configuration is incompatible with the running workloads, or the master rejected it. Nothing has been modified.
 */
export class AgentRefused extends Error {}

export async function runningWork(core: Core, runtime: Runtime): Promise<readonly RunningWork[]> {
  const begun = [...core.containers.values()].filter(({ phase }) => phase !== "ended");
  const looks = begun.map(async (container): Promise<readonly RunningWork[]> => {
    const sight = await runtime.look(container.containerId, container.pid);
    return sight === "ended" ? [] : [{ ...workOf(core, container), isWithinReach: sight === "running" }];
  });
  return (await Promise.all(looks)).flat();
}

function workOf(core: Core, container: ContainerRecord): Omit<RunningWork, "isWithinReach"> {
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
