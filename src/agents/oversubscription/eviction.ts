// Evicts revocable containers.
import type { ContainerId } from "../../kernel/ids.ts";
import type { Core } from "../supervisor/core.ts";
import { terminateContainer } from "../supervisor/termination.ts";
import { holdsRevocable, topLevelOf } from "./containers.ts";

/** Ignores a regular container. One that is already stopping keeps its cause, but loses its grace period. */
export function evictRevocable(core: Core, id: ContainerId, shortage: "cpu" | "memory"): void {
  const found = core.containers.get(id);
  const container = found && topLevelOf(core, found);
  if (container === undefined || !holdsRevocable(container)) return;
  if (container.ending === null) {
    // The termination checkpoints the record.
    container.revokedFor = shortage;
    core.counters.evictions += 1;
  }
  terminateContainer(core, container, "revoked", 0);
}
