// Explains how named volumes restrict where a task can run.

import type { VolumeInfo } from "../../contract/named-volumes.ts";
import { dataHostOf, hostDataOf } from "../../frameworks/services/core/run-spec.ts";
import type { RunSpec } from "../../frameworks/services/model.ts";
import type { HostRef } from "../../kernel/agents/name.ts";
import { shownName } from "../../kernel/agents/name.ts";
import { type WaitReason, waitReason } from "../../placement/reason.ts";
import type { Cause } from "../causes/model.ts";

/**
 * @param volumes those that restrict the task; at least one, unless there is a problem
 * @param problem why a requested driver cannot be used
 */
export function volumeReason(
  volumes: readonly Pick<VolumeInfo, "name" | "agentId" | "hostname" | "agentName" | "reason" | "driver">[],
  problem?: string,
): WaitReason {
  if (problem !== undefined)
    return waitReason({ kind: "named-volume", reason: problem }, { cause: problem, remedy: null }, true);
  const locations = volumes.map((each) => `${each.name} is on ${shownName(each)}`).join(", ");
  const isSplit = new Set(volumes.map(({ agentId }) => agentId)).size > 1;
  const reason = isSplit
    ? `${locations}, but a task can mount only the volumes of one agent`
    : (volumes.find((each) => each.reason !== undefined)?.reason ??
      `${locations}, so the task can run only there`);
  const remedy = isSplit ? "bring them together with tepui volume move" : null;
  return waitReason(
    { kind: "named-volume", reason },
    { cause: reason, remedy },
    isSplit && volumes.every(({ driver }) => driver === undefined),
  );
}

/** Why a pending instance can use only one host, although its definition has no such constraint. */
export function dataHostCauses(spec: RunSpec): readonly Cause[] {
  const [host, [directory]] = [dataHostOf(spec), hostDataOf(spec)];
  if (host === undefined || directory === undefined) return [];
  const reason =
    `its data is in ${directory.name} on ${host}, so it can run only there. ` +
    "To move it, copy the directory and add a constraint on the hostname";
  return [{ kind: "named-volume", reason }];
}

/** Why a task that writes to shared storage is not replaced while its agent is absent. */
export function absentWriterCause(volume: string, agent: HostRef): Cause {
  const reason =
    `${volume} allows one writer, and the task on ${shownName(agent)} may still write to it, so no other task starts. ` +
    `Bring the agent back, or power its machine off and then have an operator run tepui agents mark-gone ${agent.agentId}`;
  return { kind: "named-volume", reason };
}
