// A new container's URIs are fetched first, then its volumes are prepared, then it is launched. The record keeps the
// URIs until the fetch completes, so a restarted agent fetches them again.

import type { ContainerRecord } from "../checkpoints/records.ts";
import { launchPolicy } from "../policy/launch-policy.ts";
import { launchWithVolumes } from "../volumes/volumes.ts";
import { type Core, emitEffect } from "./core.ts";

export function fetchAndLaunch(core: Core, container: ContainerRecord): void {
  if (container.uris !== undefined)
    emitEffect(core, { do: "fetch", container, ...launchPolicy(core, container) });
  else launchWithVolumes(core, container.containerId, container.spec.user ?? null);
}
