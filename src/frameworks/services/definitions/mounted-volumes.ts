// The named volumes that an app or a pod mounts, and the data that it writes to.

import { readLabel } from "../../../contract/labels.ts";
import { isOnAgent, isOnCeph, type VolumeRequest } from "../../../contract/named-volumes.ts";
import { scopedVolumes } from "../../shared/definitions/named-volumes.ts";
import { sharesVolumes } from "../../shared/definitions/one-writer.ts";
import type { Container } from "../../shared/definitions/types.ts";
import { hostWrite, type Write, writesOf } from "../../shared/definitions/writes.ts";
import type { App, Pod, PodContainer } from "./types.ts";

type Definition = Pick<App, "id" | "container"> | Pick<Pod, "id" | "containers" | "volumes">;
export type LabeledDefinition = Definition &
  Pick<App, "labels" | "instances" | "autoscaling"> &
  Pick<Pod, "scaling">;

/** Without shared storage. */
export function namedVolumesOf(definition: Definition): readonly VolumeRequest[] {
  return mountsOf(definition).filter(isOnAgent);
}

export function usesCeph(definition: Definition): boolean {
  return mountsOf(definition).some(isOnCeph);
}

/** Whether a named volume may be on the disk of an agent, so that no other agent can take it over. */
export function hasLocalVolume(definition: Definition): boolean {
  return !namedVolumesOf(definition).every(isOnCeph);
}

/** Including shared storage. */
export function mountsOf(definition: Definition): readonly VolumeRequest[] {
  const containers: readonly (Container | PodContainer | undefined)[] =
    "containers" in definition ? definition.containers : [definition.container];
  return containers.flatMap((container) => scopedVolumes(definition.id, container));
}

export function hasWritableVolume(definition: Definition): boolean {
  return namedVolumesOf(definition).some(({ readOnly }) => readOnly !== true);
}

const WRITES = new WeakMap<Definition, readonly Write[]>();

/** Cached, because a definition is immutable, and each step asks for those of many services. */
export function writesOfService(definition: Definition): readonly Write[] {
  return WRITES.getOrInsertComputed(definition, () =>
    "containers" in definition ? writesOfPod(definition) : writesOf(definition.id, definition.container),
  );
}

function writesOfPod({
  id,
  containers,
  volumes = [],
}: Pick<Pod, "id" | "containers" | "volumes">): readonly Write[] {
  const mounts = containers.flatMap(({ volumeMounts = [] }) => volumeMounts);
  const isWritten = (name: string) => mounts.some((each) => each.name === name && each.readOnly !== true);
  return [
    ...containers.flatMap((container) => writesOf(id, container)),
    ...volumes.flatMap((each) => ("host" in each && isWritten(each.name) ? hostWrite(each.host) : [])),
  ];
}

/** The most instances that the definition asks for. */
export function instancesMaxOf({ autoscaling, instances, scaling }: LabeledDefinition): number {
  return Math.max(autoscaling?.maxInstances ?? 0, instances ?? scaling?.instances ?? 1);
}

/** The data to which a further instance would be a second writer. Members have their own named volumes. */
export function exclusiveWritesOf(definition: LabeledDefinition): readonly Write[] {
  const { labels } = definition;
  if (sharesVolumes(labels) === true) return [];
  const writes = readLabel(labels, "TEPUI_MEMBERS") === true ? [] : writesOfService(definition);
  const storage = writableStorageOf(definition);
  // An older release accepted several instances without the label, and such a service keeps them.
  const isExclusive =
    sharesVolumes(labels) === false || (instancesMaxOf(definition) <= 1 && writes.length > 0);
  return [...writes.filter(({ kind }) => kind === "volume"), ...(isExclusive ? storage : [])];
}

export function exclusiveVolumesOf(definition: LabeledDefinition): readonly string[] {
  return exclusiveWritesOf(definition).map(({ name }) => name);
}

/** Shared storage and host directories. Empty for a service on every agent, which has several writers by definition. */
export function writableStorageOf(definition: LabeledDefinition): readonly Write[] {
  return readLabel(definition.labels, "TEPUI_EVERY_AGENT") === true
    ? []
    : writesOfService(definition).filter(({ kind }) => kind !== "volume");
}

export function exclusiveStorageOf(definition: LabeledDefinition): readonly string[] {
  if (writesOfService(definition).length === 0) return [];
  return exclusiveWritesOf(definition).flatMap(({ kind, name }) => (kind === "volume" ? [] : name));
}
