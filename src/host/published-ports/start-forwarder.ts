// Serves Docker's published ports in this process.
import { createDialer } from "../../frameworks/docker/ports/dialer.ts";
import { type ForwarderOptions, PortForwarder } from "../../frameworks/docker/ports/forwarder.ts";
import { connectToAgents } from "../../frameworks/sdk/agent/connect.ts";
import { Store } from "../../frameworks/sdk/index.ts";
import { DOCKER_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import { nodeClock } from "../node/clock.ts";

export function startForwarder(
  masters: readonly string[],
  stopped: AbortSignal,
  options: Omit<ForwarderOptions, "dial" | "clock">,
): PortForwarder {
  const dial = createDialer(connectToAgents({ masters }), nodeClock);
  const forwarder = new PortForwarder({ ...options, dial, clock: nodeClock });
  void forwarder.follow(new Store({ masters, name: DOCKER_FRAMEWORK }), stopped);
  return forwarder;
}
