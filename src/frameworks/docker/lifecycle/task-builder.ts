// Gives the pure core access to the containers' definitions.
import { withoutRunOptions } from "../containers/older-agents.ts";
import { describeContainer, taskOf, volumeRequestsOf } from "../containers/task.ts";
import type { TaskBuilder } from "../core/model.ts";

export const taskBuilder: TaskBuilder = {
  volumesOf: volumeRequestsOf,
  describe: describeContainer,
  taskOf(container, offer, options) {
    const task = taskOf(container, { ...options, hasLayer: container.layerAgentId !== undefined });
    return offer.takes_run_options === true ? task : withoutRunOptions(task);
  },
};
