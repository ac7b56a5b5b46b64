// Swarm runs the replicas of a service on the same volume if they share a node. Here they always do.
import { toVolumeRequest } from "../../../shared/definitions/named-volumes.ts";
import { exclusiveVolumes, secondWriterText } from "../../../shared/definitions/one-writer.ts";
import type { NamedVolume } from "../../../shared/definitions/types.ts";
import type { Warn } from "../../containers/request/decode.ts";
import type { Labels, ServiceSpec } from "./types.ts";

export function warnOfSecondWriter(
  { Mode, UpdateConfig, RollbackConfig }: ServiceSpec,
  volumes: readonly NamedVolume[],
  labels: Labels,
  warn: Warn,
): void {
  const [volume] = exclusiveVolumes(volumes.flatMap(toVolumeRequest), labels);
  if (volume === undefined) return;
  const count = Mode.Replicated?.Replicas ?? Mode.ReplicatedJob?.MaxConcurrent ?? 1;
  if (count > 1) warn(secondWriterText(`${count} tasks`, volume));
  else if ([UpdateConfig, RollbackConfig].some((config) => config?.Order === "start-first"))
    warn(secondWriterText("with the order start-first, the old and the new task", volume));
}
