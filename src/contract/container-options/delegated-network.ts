// Lends addresses of the cluster network to a custom executor that starts containers with a runtime of its own.

import { err, ok, type Result } from "../../kernel/result.ts";
import { DELEGATED_ADDRESSES_MAX } from "../limits.ts";
import type { TaskInfo } from "../types.ts";

/**
 * Label of the task that starts a custom executor on the host network: the number of container addresses to reserve for
 * the executor. They are members of the task's network `cluster` while the task runs.
 */
export const DELEGATED_ADDRESSES_LABEL = "tepui.network-addresses";
/** The executor's environment variable with the `DelegatedNetwork`, as JSON. */
export const DELEGATED_NETWORK_VARIABLE = "TEPUI_NETWORK";

/** The addresses that an agent has reserved for an executor, and what a container runtime needs to use them. */
export interface DelegatedNetwork {
  /** A directory with one CNI configuration list, which assigns the addresses. */
  readonly cniConfigDir: string;
  /** The directory of the CNI plugins. */
  readonly cniPluginDir: string;
  /**
   * The directory for libcni's cache, which is normally /var/lib/cni. The agent reads it to restore the containers' port
   * mappings after a firewall reload. A node that still runs may lack it.
   */
  readonly cniCacheDir?: string;
  /** The addresses for containers. */
  readonly addresses: readonly string[];
  /** An additional address of the host that containers reach. The executor may listen on any of its ports. */
  readonly hostAddress: string;
  /** The agent's name server. It resolves names for the executor as it does for a container on the network. */
  readonly nameServer: string;
  /** The range of all container addresses in the cluster, in CIDR notation. */
  readonly range: string;
  /** The host's device on the cluster network. */
  readonly device: string;
}

/** The number of addresses that the task requests; null if it has no such label. */
export function requestedAddresses({ labels }: Pick<TaskInfo, "labels">): Result<number, string> | null {
  const label = labels?.labels?.find(({ key }) => key === DELEGATED_ADDRESSES_LABEL);
  if (label === undefined) return null;
  const text = (label.value ?? "").trim();
  return /^\d+$/.test(text) && Number(text) <= DELEGATED_ADDRESSES_MAX
    ? ok(Number(text))
    : err(
        `The label ${DELEGATED_ADDRESSES_LABEL} must be a number from 0 to ${DELEGATED_ADDRESSES_MAX} (DELEGATED_ADDRESSES_MAX)`,
      );
}
