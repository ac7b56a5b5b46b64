// Explains how named volumes restrict where a task can run.
import type { VolumeInfo } from "../../contract/named-volumes.ts";
import { type WaitReason, waitReason } from "../../placement/reason.ts";

/** @param volumes those of the task that exist; at least one */
export function volumeReason(
  volumes: readonly Pick<VolumeInfo, "name" | "agentId" | "hostname" | "reason">[],
): WaitReason {
  const locations = volumes.map(({ name, hostname }) => `${name} is on ${hostname}`).join(", ");
  const isSplit = new Set(volumes.map(({ agentId }) => agentId)).size > 1;
  const reason = isSplit
    ? `${locations}, but a task can mount only the volumes of one agent`
    : (volumes.find((each) => each.reason !== undefined)?.reason ??
      `${locations}, so the task can run only there`);
  const remedy = isSplit ? "bring them together with tepui volume move" : null;
  return waitReason({ kind: "named-volume", reason }, { cause: reason, remedy }, isSplit);
}
