// Periodically restores the rules of the default bridge and the cluster network, which a firewall reload can remove.
import { setTimeout as sleep } from "node:timers/promises";
import type { Logger } from "../../kernel/ports.ts";
import { FIREWALL_CHECK_MS } from "./limits.ts";
import type { HostNetworks } from "./networks.ts";

/** Runs until the process exits, and does not keep it alive. */
export async function monitorFirewall(networks: HostNetworks, logger: Logger): Promise<never> {
  for (;;) {
    await networks
      .repairFirewall()
      .catch((error: unknown) => logger.warn("network.firewall-not-repaired", { error }));
    await sleep(FIREWALL_CHECK_MS, undefined, { ref: false });
  }
}
