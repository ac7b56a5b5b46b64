// Handles containers that wait for an agent which makes no offers. The master's response to the reconciliation of a task
// that does not exist tells whether the agent is registered, unreachable or gone.

import { isOnCeph } from "../../../contract/named-volumes.ts";
import type { TaskStatus } from "../../../contract/types.ts";
import { CHECKS_PER_STEP_MAX } from "./limits.ts";
import type { Tracked } from "./model.ts";
import { homeName } from "./model.ts";
import { leaveFormerHome } from "./moved-volumes.ts";
import { explainWait, unreachableRefusal } from "./operations.ts";
import { forgetLeftover } from "./removal.ts";
import { containerIdOf, roleOf, type Step, save } from "./step.ts";
import { failGoal, START_FAILED_EXIT_CODE } from "./transitions.ts";

const PROBE_SUFFIX = ".probe";
/** Follows the id of a container to ask about its former agent. */
export const FORMER_SUFFIX = "-former";

export function isProbe(taskId: string): boolean {
  return taskId.endsWith(PROBE_SUFFIX);
}

/** @param id a container or a leftover */
export function probeAgent(step: Step, id: string, agentId: string): void {
  step.state.reconciler.request({ taskId: id + PROBE_SUFFIX, agentId });
}

export function handleProbe(step: Step, { task_id, agent_id, state }: TaskStatus): void {
  const { containers, leftovers, waiting } = step.state;
  const isGone = state === "TASK_GONE_BY_OPERATOR" || state === "TASK_UNKNOWN";
  const id = containerIdOf(task_id.value).replace(FORMER_SUFFIX, "");
  const container = waiting.has(id) ? containers.get(id) : undefined;
  if (container?.formerHome !== undefined && container.formerHome.agentId === agent_id?.value) {
    const message = `the container's files are on agent ${homeName(container.formerHome)}, which is unreachable`;
    if (isGone) leaveFormerHome(step, container);
    else if (state === "TASK_UNREACHABLE") explainWait(step, container, message);
  } else if (container?.home !== undefined && container.home.agentId === agent_id?.value) {
    if (isGone) leaveGoneAgent(step, container, state === "TASK_UNKNOWN");
    else if (state === "TASK_UNREACHABLE")
      explainWait(step, container, unreachableRefusal(container).message);
  } else if (isGone) {
    const orphans = [...leftovers.values()].filter(({ agentId }) => agentId === agent_id?.value);
    for (const orphan of orphans.slice(0, CHECKS_PER_STEP_MAX)) forgetLeftover(step, orphan.id);
  }
}

/** A restart policy says that running matters more than the layer, unless the container has data on the agent. */
function leaveGoneAgent(step: Step, container: Tracked, mayReturn: boolean): void {
  const { layerAgentId, home, definition } = container;
  const volumes = step.builder.volumesOf(container).map((each) => step.state.volumes.get(each.name) ?? each);
  const isStateless = volumes.every(isOnCeph) && definition.agentIds === undefined;
  if (layerAgentId === undefined || (isStateless && definition.hostConfig.RestartPolicy.Name !== "no")) {
    save(step, container, { home: undefined, layerAgentId: undefined, runs: [] });
    step.state.offerControl.request(roleOf(container));
    return;
  }
  const message =
    `the container's files were on agent ${homeName(home)}, which was removed from the cluster; ` +
    `${mayReturn ? "start that agent again to get them back, or " : ""}remove the container and create it again`;
  failGoal(step, container, { status: 409, message, exitCode: START_FAILED_EXIT_CODE });
}
