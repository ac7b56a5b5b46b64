// A new container's URIs are fetched first, then its volumes are prepared, then it is launched. The record keeps the
// URIs until the fetch completes, so a restarted agent fetches them again.

import { hasUnixUsers } from "../../access/unix-users.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { recordBoundUser } from "../policy/bound-users.ts";
import { launchPolicy, policyOf } from "../policy/launch-policy.ts";
import { launchWithVolumes } from "../volumes/volumes.ts";
import { type Core, emitEffect, saveContainer } from "./core.ts";

export function fetchAndLaunch(core: Core, container: ContainerRecord): void {
  // The container's tasks, whose role names the namespace, are gone when its sandbox is retained.
  const namespace = policyOf(core, container);
  if (namespace !== undefined && container.namespace === undefined) {
    container.namespace = namespace.name;
    saveContainer(core, container);
  }
  if (namespace !== undefined) recordBoundUser(core, namespace, container);
  // The owner of a pod's sandbox could replace the sandboxes of its tasks with symlinks.
  const owner = hasUnixUsers(namespace?.policy) ? null : (container.spec.user ?? null);
  if (container.uris !== undefined)
    emitEffect(core, { do: "fetch", container, ...launchPolicy(core, container) });
  else launchWithVolumes(core, container.containerId, owner);
}
