// Formats operator actions from the audit log, one line each.
import { formatTimestamp } from "../../kernel/timestamps.ts";
import type { OperatorAction } from "../../state/model.ts";

export interface OperatorActionView extends Omit<OperatorAction, "at"> {
  /** Wall time, ms. */
  readonly at: number;
}

/** The actions for which `inWords` is not clear enough. */
const ACTION_TEXTS: Readonly<Record<string, string>> = {
  FrameworkRemoved: "tore down framework",
  DrainRequested: "asked for the drain of agent",
  AgentDrainStarted: "started draining agent",
  AgentResourcesConverted: "changed reservations or volumes on agent",
  VolumeMoveStarted: "started moving volume",
  VolumeSetAside: "set aside volume",
  RbdAssigned: "moved volume",
  LogForwardingConfigured: "changed log forwarding",
  PoolRemoved: "deleted pool",
  CephConfigured: "changed the configuration of Ceph",
  BackupRepositoryChanged: "changed the backup repository",
  BackupPruneRequested: "pruned the backup repository",
  VolumeBackupConfigured: "configured the backups of volume",
  VolumeBackupRequested: "requested a backup of volume",
  VolumeVerificationRequested: "verified a backup of volume",
  VolumeSizeAccepted: "accepted the drop in size of volume",
  VolumeRestoreStarted: "started restoring volume",
  MaintenanceScheduled: "scheduled maintenance of",
  MaintenanceStarted: "started maintenance of",
  MaintenanceStopped: "stopped maintenance of",
  FormatRaised: "finalized the upgrade to log",
  WeightsUpdated: "set the weight of",
  QuotasUpdated: "set the quota of",
  VirtualAddressesReleased: "released virtual address",
  NamespacePolicyChanged: "changed the workload policy or the limits of",
  NamespaceMemberSet: "set a member of",
  NamespaceMemberRemoved: "removed a member of",
  PrincipalReleased: "restored the cluster-wide rights of",
  DiskChosen: "decided about a disk of agent",
  AgentReleased: "released the id of agent",
};

export function formatOperatorAction({ at, by, kind, about, action, via }: OperatorActionView): string {
  const viaText = via === undefined ? "" : ` (via ${via})`;
  return `${formatTimestamp(at)} ${by} ${action ?? ACTION_TEXTS[kind] ?? inWords(kind)} ${about.join(", ")}${viaText}`.trimEnd();
}

/** Turns `VolumeResized` into "resized volume". */
function inWords(kind: string): string {
  const words = kind.split(/(?=[A-Z])/).map((word) => word.toLowerCase());
  return [words.at(-1), ...words.slice(0, -1)].join(" ");
}
