// Decides how long a task keeps running after a kill request, so that no agent sends it a new connection once it stops.
import { SERVICE_LABEL, VIP_LABEL_PREFIX } from "../../contract/cluster-network.ts";
import type { ContainerRecord, TaskRecord } from "../checkpoints/records.ts";
import { type Core, tasksIn } from "../supervisor/core.ts";
import { BACKEND_REMOVAL_MS } from "./limits.ts";

/** A fixed time, because the leader does not learn when the other agents have applied a change. */
export function backendRemovalMs(core: Core, container: ContainerRecord): number {
  return tasksIn(core, container.containerId).some((task) => isBackend(container, task))
    ? BACKEND_REMOVAL_MS
    : 0;
}

function isBackend({ networks = [] }: ContainerRecord, { info, state }: TaskRecord): boolean {
  const ports = info.discovery?.ports?.ports ?? [];
  const isLabeled =
    networks.some(({ labels }) => labels?.labels?.some(({ key }) => key === SERVICE_LABEL)) ||
    ports.some(({ labels }) => labels?.labels?.some(({ key }) => key.startsWith(VIP_LABEL_PREFIX)));
  return isLabeled && state === "TASK_RUNNING";
}
