// Swarm runs the replicas of a service on the same volume if they share a node. Here they always do.

import { isOnAgent } from "../../../../contract/named-volumes.ts";
import { defaultUnreachableStrategy } from "../../../services/public.ts";
import { toVolumeRequest } from "../../../shared/definitions/named-volumes.ts";
import {
  exclusiveVolumes,
  SHARED_VOLUMES_LABEL,
  secondWriterText,
  sharesVolumes,
  writableStorage,
} from "../../../shared/definitions/one-writer.ts";
import type { AppVolume, NamedVolume } from "../../../shared/definitions/types.ts";
import type { Warn } from "../../containers/request/decode.ts";
import { isGlobal } from "./mode.ts";
import type { Labels, ServiceSpec } from "./types.ts";

export function warnOfSecondWriter(
  { Mode, UpdateConfig, RollbackConfig }: ServiceSpec,
  volumes: readonly NamedVolume[],
  labels: Labels,
  warn: Warn,
): void {
  const count = Mode.Replicated?.Replicas ?? Mode.ReplicatedJob?.MaxConcurrent ?? 1;
  const startsFirst = [UpdateConfig, RollbackConfig].some((config) => config?.Order === "start-first");
  const [storage] = rescheduledStorage(volumes, labels);
  if (storage !== undefined && count === 1 && !isGlobal({ Mode })) {
    const writers = `${startsFirst ? "in an update, or " : ""}if its node becomes unreachable, the old and the new task`;
    const remedy = `set the label ${SHARED_VOLUMES_LABEL}=false${startsFirst ? " and the order stop-first" : ""}`;
    warn(`${secondWriterText(writers, storage)}. For one writer, ${remedy}`);
  }
  const [volume] = exclusiveVolumes(volumes.flatMap(toVolumeRequest), labels);
  if (volume === undefined) return;
  if (count > 1) warn(secondWriterText(`${count} tasks`, volume));
  else if (startsFirst)
    warn(secondWriterText("with the order start-first, the old and the new task", volume));
}

/** Swarm replaces the task of an unreachable node, so its app does too, unless the service's label asks for one writer. */
export function reschedulingOf(volumes: readonly AppVolume[], labels: Labels): object {
  return rescheduledStorage(volumes, labels).length === 0
    ? {}
    : { unreachableStrategy: defaultUnreachableStrategy };
}

function rescheduledStorage(volumes: readonly AppVolume[], labels: Labels): readonly string[] {
  const requests = volumes.flatMap(toVolumeRequest);
  return sharesVolumes(labels) !== undefined || requests.some(isOnAgent) ? [] : writableStorage(requests);
}
