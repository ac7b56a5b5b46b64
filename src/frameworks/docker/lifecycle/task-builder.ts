// Fits a container's task into an offer, with the shared placement helpers.

import { offersGpuType } from "../../../kernel/agents/gpu-type.ts";
import { preferPlainResources } from "../../shared/placement/reservations.ts";
import { ResourcePool } from "../../shared/placement/resource-pool.ts";
import { takeScalars } from "../../shared/placement/scalars.ts";
import { withoutRunOptions } from "../containers/older-agents.ts";
import { gpuTypeOf } from "../containers/resources.ts";
import { constraintsOf, requestsOf, taskOf, volumeRequestsOf } from "../containers/task.ts";
import type { TaskBuilder } from "../core/model.ts";

export const taskBuilder: TaskBuilder = {
  volumesOf: volumeRequestsOf,
  demandOf: (container) => ({
    resources: { ...requestsOf(container) },
    constraints: constraintsOf(container),
  }),
  place(container, { offer, resources, taskId, isLayerOnly, networkTaskId }) {
    if (!offersGpuType(offer, gpuTypeOf(container.definition.hostConfig))) return { kind: "rejected" };
    const pool = new ResourcePool(resources, preferPlainResources);
    const taken = takeScalars(pool, [requestsOf(container)], offer);
    if (typeof taken === "string") return { kind: "rejected" };
    const typed = taskOf(container, {
      taskId,
      isLayerOnly,
      networkTaskId,
      hasLayer: container.layerAgentId !== undefined,
    });
    const task = offer.takes_run_options === true ? typed : withoutRunOptions(typed);
    if (task === null) {
      const reason = `agent ${offer.hostname} or a master is too old for a path with a comma, a colon or a trailing space`;
      return { kind: "rejected", reason };
    }
    return {
      kind: "placed",
      task: { ...task, agent_id: offer.agent_id, resources: taken.flat() },
      remaining: pool.resources,
    };
  },
};
