// What the tasks of nodes and control plane replicas request from the cluster network.
import { DELEGATED_ADDRESSES_LABEL } from "../../../contract/container-options/delegated-network.ts";
import type { Label } from "../../../contract/types.ts";
import type { ExecutorKind } from "../protocol.ts";

/** The kubelet's default. */
export const PODS_PER_NODE_MAX = 110;

/** For the task that starts the executor. It needs an agent that has joined the cluster network. */
export function networkLabel(executor: ExecutorKind): Label {
  return { key: DELEGATED_ADDRESSES_LABEL, value: String(executor === "node" ? PODS_PER_NODE_MAX : 0) };
}
