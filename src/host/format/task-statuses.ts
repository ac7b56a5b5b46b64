// The fields of a task in `/state` that `tepui ps` uses. They are listed one by one, because a namespace's viewer may
// not read others, such as labels.

import { statusToWire } from "../../api/convert/statuses.ts";
import { resourceAmounts } from "../../api/endpoints/legacy/views.ts";
import { agentPid } from "../../api/operator/views.ts";
import { taskInfoOf } from "../../contract/codec/encoded.ts";
import { killLabels } from "../../kernel/declarations/kill-cause.ts";
import { exitLabels, taskEndOf } from "../../kernel/declarations/launch-failure.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import type { Agent, Task } from "../../state/model.ts";

export function formatTaskStatuses(task: Task, agent: Agent | undefined): object {
  const { name, container } = taskInfoOf(task.wire, task.role);
  const isRegistered = agent !== undefined && agent.connection.kind !== "unreachable";
  return {
    agent: isRegistered ? { id: agent.id, hostname: agent.spec.hostname, pid: agentPid(agent.spec) } : null,
    task: {
      id: task.id,
      name,
      role: task.role,
      executor_id: task.executorId ?? "",
      slave_id: task.agentId,
      state: task.state,
      resources: resourceAmounts(task.resources),
      statuses: task.statuses.map(statusFields),
      container: container && {
        tty_info: container.tty_info,
        docker: container.docker && portMappings(container.docker),
        network_infos: container.network_infos?.map(portMappings),
      },
    },
  };
}

function statusFields(status: Task["statuses"][number]): object {
  const wire = statusToWire(status);
  const { timestamp = 0, container_status } = wire;
  const end = isTerminal(status.state) ? taskEndOf(wire) : undefined;
  return {
    state: status.state,
    labels: end && [...(end.killCause ? killLabels({ cause: end.killCause }) : []), ...exitLabels(end)],
    timestamp,
    container_status: container_status && {
      container_id: container_status.container_id,
      network_infos: container_status.network_infos?.map(portMappings),
    },
  };
}

function portMappings({ port_mappings }: { readonly port_mappings?: unknown }): object {
  return { port_mappings };
}
