// Bounds the instances that wait in the launch queue, so that the core's work follows what can run, and not the counts in
// the definitions. The remaining instances are deferred: they exist only as a number until the queue has room.
import { type Namespaces, namespaceOf } from "../../../shared/definitions/namespaces.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { RunSpec } from "../../model.ts";
import { type Core, specOf } from "../core.ts";
import { QUEUED_INSTANCES_MAX, QUEUED_OUTSIDE_NAMESPACES_MAX } from "../limits.ts";
import { configVersionOf } from "../run-spec.ts";

/**
 * How many instances of the run spec may be created now.
 * @param existing its instances that count toward the desired number
 */
export function queueRoomOf(core: Core, spec: RunSpec, existing: number): number {
  const { id } = spec.definition;
  const namespace = namespaceOf(id, core.namespaces);
  const sharedMax = namespace === undefined ? QUEUED_OUTSIDE_NAMESPACES_MAX : QUEUED_INSTANCES_MAX;
  const room = Math.min(
    QUEUED_INSTANCES_MAX - (core.launchQueue.get(id)?.size ?? 0),
    sharedMax - (core.queuedByNamespace.get(namespace) ?? 0),
  );
  // The master's refusal of the one instance above the limit tells the user why the others wait.
  const { tasks = Number.POSITIVE_INFINITY } = core.namespaces.policies.get(namespace ?? "")?.max ?? {};
  return Math.min(tasks + 1 - existing, room > 0 ? room : Number(!hasQueuedInstance(core, spec)));
}

/** Every run spec may queue one instance that can go to any agent, so that instances which fit nowhere block no other. */
function hasQueuedInstance(core: Core, spec: RunSpec): boolean {
  for (const id of core.launchQueue.get(spec.definition.id) ?? []) {
    const instance = core.state.instances.get(id);
    const own = instance && specOf(core, instance);
    const isPinned = (instance?.place?.volumes.length ?? 0) > 0;
    if (own !== undefined && !isPinned && configVersionOf(own) === configVersionOf(spec)) return true;
  }
  return false;
}

export function countInNamespace(
  { namespaces, queuedByNamespace }: Core,
  specId: PathId,
  delta: number,
): void {
  const namespace = namespaceOf(specId, namespaces);
  queuedByNamespace.set(namespace, (queuedByNamespace.get(namespace) ?? 0) + delta);
}

/** A raised limit makes room for deferred instances. */
export function setNamespaces(core: Core, namespaces: Namespaces): void {
  core.namespaces = namespaces;
  core.queuedByNamespace.clear();
  for (const [specId, ids] of core.launchQueue) countInNamespace(core, specId, ids.size);
  for (const specId of core.state.deferred.keys()) core.dirty.add(specId);
}
