// A pod's host ports. Its task holds those that the agent offers. The cluster claims any other port in the port registry,
// and pods of one node can share a number for different protocols.
import { isPortInResources } from "../../../contract/container-options/network-spec.ts";
import { isDefaultAgentPort, WEB_PORTS } from "../../../contract/host-ports.ts";
import type { Resource } from "../../../contract/types.ts";
import { gpuReserveOf, strandsGpus } from "../../../kernel/agents/gpu-reserve.ts";
import { amountsIn } from "../../shared/placement/scalars.ts";
import type { Pod } from "../client/types.ts";
import { isDaemon } from "./lookups.ts";
import type { Step } from "./model.ts";
import { type Binding, bindingsOf, type Size } from "./pod-size.ts";
import { type Taken, take } from "./resources.ts";

type Context = Pick<Step, "state" | "ports">;

/** Agents offer the other ports by default, so a claim would not keep other tasks from them. */
export function isClaimable(port: number): boolean {
  return !WEB_PORTS.includes(port) && !isDefaultAgentPort(port);
}

/** Like `take`, for a pod on an agent. A DaemonSet's pod has no other agent to go to, so it may use the GPUs' reserve. */
export function takeForPod(
  context: Context,
  agentId: string,
  free: readonly Resource[],
  pod: Pod,
  size: Size,
): Taken | undefined {
  const taken = takeWithPorts(context, agentId, free, pod, size);
  if (taken === undefined || size.scalars.gpus || isDaemon(pod)) return taken;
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
    used.some(({ port, protocol }) => port === own.port && protocol === own.protocol);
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
