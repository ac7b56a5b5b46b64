// Tells the tasks of a gang which interface reaches their peers. Only the agent knows its name. Gloo would otherwise use the
// address of the hostname, which is 127.0.1.1 on Debian, and NCCL and Spark could choose a bridge.
import type { NetworkSpec } from "../../contract/container-options/network-types.ts";
import { GANG_LABEL } from "../../contract/queue-labels.ts";
import type { TaskInfo } from "../../contract/types.ts";
import type { SupervisorSettings } from "../supervisor/core.ts";

type Variables = Readonly<Record<string, string>>;

/** @param network undefined for the host network */
export function gangVariables(
  tasks: readonly TaskInfo[],
  network: NetworkSpec | undefined,
  settings: SupervisorSettings,
): Variables {
  if (!tasks.some(({ labels }) => labels?.labels?.some(({ key }) => key === GANG_LABEL))) return {};
  if (network !== undefined) return interfaceVariables(network.networks.length === 0 ? "lo" : "eth0");
  const host = settings.hostInterface?.();
  return host === undefined ? {} : { ...interfaceVariables(host.name), SPARK_LOCAL_IP: host.address };
}

/** NCCL reads a name without the equals sign as a prefix. TP is TensorPipe, the transport of PyTorch's RPC. */
function interfaceVariables(name: string): Variables {
  return { GLOO_SOCKET_IFNAME: name, NCCL_SOCKET_IFNAME: `=${name}`, TP_SOCKET_IFNAME: name };
}
