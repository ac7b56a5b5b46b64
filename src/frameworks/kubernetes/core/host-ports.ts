// A pod's host ports. Its task holds those that the agent offers. The cluster claims any other port in the port registry,
// and pods of one node can share a number for different protocols or addresses.

import { isPortInResources } from "../../../contract/container-options/network-spec.ts";
import { isDefaultAgentPort } from "../../../contract/host-ports.ts";
import type { Resource } from "../../../contract/types.ts";
import { gpuReserveOf, strandsGpus } from "../../../placement/gpu-reserve.ts";
import { WEB_PORTS } from "../../../placement/resources/ports.ts";
import { amountsIn } from "../../shared/placement/scalars.ts";
import type { Pod } from "../client/types.ts";
import { isDaemon } from "./lookups.ts";
import type { Step } from "./model.ts";
import { ALL_ADDRESSES, type Binding, bindingsOf, type Size } from "./pod-size.ts";
import { type Taken, take } from "./resources.ts";

type Context = Pick<Step, "state" | "ports">;

/** Agents offer the other ports by default, so a claim would not keep other tasks from them. */
export function isClaimable(port: number): boolean {
  return !WEB_PORTS.includes(port) && !isDefaultAgentPort(port);
}

/**
 * Like `take`, for a pod on an agent. A DaemonSet's pod has no other agent to go to, so it may use the GPUs' reserve.
 * @param daemons what any other pod must leave
 */
export function takeForPod(
  context: Context,
  agentId: string,
  free: readonly Resource[],
  pod: Pod,
  size: Size,
  daemons: Size | undefined = context.state.daemonRoom.get(agentId),
): Taken | undefined {
  const taken = takeWithPorts(context, agentId, free, pod, size);
  if (taken === undefined || isDaemon(pod)) return taken;
  if (daemons !== undefined && take(taken.remaining, daemons) === undefined) return undefined;
  if (size.scalars.gpus) return taken;
  const reserve = gpuReserveOf(context.state.offers.get(agentId)?.place ?? {});
  return reserve && strandsGpus(reserve, amountsIn(taken.remaining)) ? undefined : taken;
}

function takeWithPorts(
  context: Context,
  agentId: string,
  free: readonly Resource[],
  pod: Pod,
  size: Size,
): Taken | undefined {
  if (size.ports.length === 0) return take(free, size);
  const used = bindingsOn(context, agentId, pod);
  const clashes = (own: Binding) =>
    used.some(
      ({ port, protocol, address }) =>
        port === own.port &&
        protocol === own.protocol &&
        (address === own.address || [address, own.address].includes(ALL_ADDRESSES)),
    );
  if (bindingsOf(pod.spec).some(clashes)) return undefined;
  const isOurs = (port: number) => context.ports.ownsPort(port) || used.some((each) => each.port === port);
  return take(free, {
    ...size,
    ports: size.ports.filter((port) => isPortInResources(port, free) || !isOurs(port)),
  });
}

function bindingsOn({ state }: Context, agentId: string, except: Pod): readonly Binding[] {
  return [...state.latestTasks.values()].flatMap((task) => {
    const pod = task.agentId === agentId ? state.pods.get(task.uid) : undefined;
    return pod === undefined || task.uid === except.metadata.uid ? [] : bindingsOf(pod.spec);
  });
}
