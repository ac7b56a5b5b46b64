// Explains how named volumes restrict where a task can run.
import { VOLUME_SIZE_MB_DEFAULT, type VolumeInfo, type VolumeRequest } from "../../contract/named-volumes.ts";
import type { Cause } from "./model.ts";

export type FindVolume = (
  name: string,
) => Pick<VolumeInfo, "name" | "agentId" | "hostname" | "reason"> | undefined;

export interface VolumeRestriction {
  /** Why no agent can mount the volumes. */
  readonly obstacle?: Cause;
  /** The agent of the volumes that exist, and a cause that says so. */
  readonly pin?: { readonly agentId: string; readonly cause: Cause };
  /** The disk space of the volumes that the launch creates. */
  readonly newMb: number;
}

export function volumeRestriction(requests: readonly VolumeRequest[], find: FindVolume): VolumeRestriction {
  const sizes = new Map(requests.map(({ name, sizeMb }) => [name, sizeMb ?? VOLUME_SIZE_MB_DEFAULT]));
  const newMb = [...sizes].reduce((sum, [name, sizeMb]) => sum + (find(name) === undefined ? sizeMb : 0), 0);
  const volumes = [...sizes.keys()].flatMap((name) => find(name) ?? []);
  const [first] = volumes;
  if (first === undefined) return { newMb };
  const locations = volumes.map(({ name, hostname }) => `${name} is on ${hostname}`).join(", ");
  const reason = volumes.some(({ agentId }) => agentId !== first.agentId)
    ? `${locations}, but a task can mount only the volumes of one agent`
    : volumes.find((each) => each.reason !== undefined)?.reason;
  if (reason !== undefined) return { newMb, obstacle: { kind: "named-volume", reason } };
  const cause = { kind: "named-volume", reason: `${locations}, so the task can run only there` } as const;
  return { newMb, pin: { agentId: first.agentId, cause } };
}
