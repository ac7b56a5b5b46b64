// Recovers container networks after an agent restart: keeps those of running containers and removes the rest.

import type { NetworkInfo } from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import type { Networks } from "../ports.ts";
import { type Core, saveContainer } from "../supervisor/core.ts";
import type { Input } from "../supervisor/effects.ts";
import { delegatedInfos } from "./joined-spec.ts";

/** Records the container's IP addresses. */
export function networkJoined(core: Core, id: ContainerId, networks: readonly NetworkInfo[]): void {
  const container = core.containers.get(id);
  if (container === undefined) return;
  container.networks = networks;
  saveContainer(core, container);
}

/**
 * Resumes a running container's name server, and recovers its addresses in case the agent crashed before it
 * checkpointed them.
 */
export async function recoverNetwork(
  networks: Networks,
  container: ContainerRecord,
): Promise<readonly Input[]> {
  const { containerId: id, spec, networks: known } = container;
  if (spec.delegation !== undefined) {
    const delegated = await networks.delegate?.(id, spec.delegation).catch(() => undefined);
    return delegated === undefined ? [] : [{ kind: "joined", id, networks: delegatedInfos(delegated) }];
  }
  if (spec.network === undefined) return [];
  const joined = await networks.find(spec.network.owner ?? id);
  return joined === null || known !== undefined ? [] : [{ kind: "joined", id, networks: joined.networks }];
}

/**
 * Removes the networks of unknown containers in the background. Resolves once they have been listed; call it before
 * launching any container.
 */
export async function removeOrphanedNetworks(
  { networks, logger }: { readonly networks: Networks; readonly logger: Logger },
  known: readonly ContainerId[],
): Promise<void> {
  const ids = new Set(known);
  const warn = (error: unknown) => logger.warn("network.not-removed", { error });
  const owners = await networks.owners().catch((error: unknown) => {
    warn(error);
    return [];
  });
  for (const id of owners) if (!ids.has(id)) void networks.leave(id).catch(warn);
}
