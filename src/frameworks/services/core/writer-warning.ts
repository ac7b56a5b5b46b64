// Warns of a service with one instance that can still have two writers on its shared storage.
import {
  SHARED_VOLUMES_LABEL,
  secondWriterText,
  sharesVolumes,
} from "../../shared/definitions/one-writer.ts";
import { hasWritableVolume, writableStorageOf } from "../definitions/mounted-volumes.ts";
import type { RunSpec } from "../model.ts";
import { instanceCountOf, stopsFirst, unreachableTimeoutsOf } from "./run-spec.ts";

export function writerWarningOf(spec: RunSpec): string | undefined {
  const { id, labels, autoscaling } = spec.definition;
  const [volume] = writableStorageOf(spec.definition);
  const isSingle = (autoscaling?.maxInstances ?? instanceCountOf(spec)) === 1;
  // A writable volume on an agent already limits the writers.
  if (
    volume === undefined ||
    !isSingle ||
    sharesVolumes(labels) === true ||
    hasWritableVolume(spec.definition)
  )
    return undefined;
  const occasions = [
    ...(stopsFirst(spec) ? [] : ["a restart or an update"]),
    ...(unreachableTimeoutsOf(spec) === undefined ? [] : ["a partition"]),
  ];
  if (occasions.length === 0) return undefined;
  const risk = secondWriterText(`in ${occasions.join(" and in ")}, two instances of ${id}`, volume);
  return `${risk}. For one writer, apply its definition with the label ${SHARED_VOLUMES_LABEL}=false, and without maximumOverCapacity and unreachableStrategy`;
}
