// Decides whether a service on shared storage has one writer, and records that in its label. A stored service without the
// label keeps its behavior.
import { SHARED_VOLUMES_LABEL, sharesVolumes } from "../../../shared/definitions/one-writer.ts";
import { type LabeledDefinition, writableStorageOf } from "../mounted-volumes.ts";
import type { App, Pod } from "../types.ts";

/** @param stored the definition that this one replaces */
export function withWriterLabel<Definition extends App | Pod>(
  definition: Definition,
  stored: LabeledDefinition | undefined,
): Definition {
  const { labels } = definition;
  if (sharesVolumes(labels) !== undefined || writableStorageOf(definition).length === 0) return definition;
  const isNew = stored === undefined || writableStorageOf(stored).length === 0;
  const hasOneWriter = isNew ? !asksForSeveralTasks(definition) : sharesVolumes(stored.labels) === false;
  return hasOneWriter
    ? { ...definition, labels: { ...labels, [SHARED_VOLUMES_LABEL]: "false" } }
    : definition;
}

function asksForSeveralTasks(definition: App | Pod): boolean {
  const isPod = "containers" in definition;
  const count = isPod ? definition.scaling?.instances : definition.instances;
  const upgrade = isPod ? definition.scheduling?.upgrade : definition.upgradeStrategy;
  return (definition.autoscaling?.maxInstances ?? count ?? 1) > 1 || (upgrade?.maximumOverCapacity ?? 0) > 0;
}
