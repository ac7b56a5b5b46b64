// Tracks which parts of the cluster state have changed, so that the web UI refetches only the affected views.
import type { Event } from "../state/events.ts";
import type { LogFollower } from "./follower.ts";
import { writesKubernetesObjects } from "./kubernetes-objects.ts";
import { toMarks } from "./timeline/to-marks.ts";

type StatePart =
  | "cluster"
  | "frameworks"
  | "agents"
  | "tasks"
  | "offers"
  | "roles"
  | "maintenance"
  | "stores"
  | "volumes"
  | "networks"
  | "images"
  | "marks";

/** The changes that were committed since the previous notification. */
export interface ChangeNotification {
  readonly index: number;
  /** The time of the latest entry, in milliseconds since the epoch. */
  readonly time: number;
  readonly touched: readonly StatePart[];
}

/** The rate limit for each part: a burst of this many notifications, then one per interval. */
const BURST_MAX = 3;
const INTERVAL_MS = 1_000;

export class ChangeTracker {
  readonly #follower: LogFollower;
  readonly #touched = new Set<StatePart>();
  /** A leaky bucket per part: its notifications, minus one for each elapsed interval. */
  readonly #notificationCounts = new Map<StatePart, number>();
  #interval = 0;

  constructor(follower: LogFollower) {
    this.#follower = follower;
    follower.watch((event) => {
      if (writesKubernetesObjects(event)) return;
      const part = PART_BY_EVENT[event.kind];
      if (part !== null) this.#touched.add(part);
      const isMark = !this.#touched.has("marks") && toMarks(event, NO_POSITION, follower.state).length > 0;
      if (isMark) this.#touched.add("marks");
    });
  }

  /**
   * Returns the changes since the previous call. Rate-limited parts are released together, so that clients send the
   * same queries at the same time and can share responses.
   * @param nowMs any monotonic clock
   */
  take(nowMs: number): ChangeNotification {
    this.#leak(Math.floor(nowMs / INTERVAL_MS));
    const touched = [...this.#touched].filter(
      (part) => (this.#notificationCounts.get(part) ?? 0) < BURST_MAX,
    );
    for (const part of touched) {
      this.#touched.delete(part);
      this.#notificationCounts.set(part, (this.#notificationCounts.get(part) ?? 0) + 1);
    }
    return { index: this.#follower.index, time: this.#follower.state.wall, touched };
  }

  #leak(interval: number): void {
    for (const [part, count] of this.#notificationCounts)
      this.#notificationCounts.set(part, Math.max(0, count - (interval - this.#interval)));
    this.#interval = interval;
  }
}

/** A placeholder: only the existence of a mark matters here. */
const NO_POSITION = { index: 0, wall: 0 };

/** Null for events that affect no view. */
const PART_BY_EVENT: { readonly [Kind in Event["kind"]]: StatePart | null } = {
  ClusterFounded: "cluster",
  FormatRaised: null,
  ClusterRestored: "cluster",
  CountersAdvanced: "cluster",
  AgentInventoryChanged: "cluster",
  ExecutorAdopted: "tasks",
  RestoreCompleted: "cluster",
  LeaderElected: "cluster",
  PolicyChanged: "cluster",
  DigestRecorded: null,
  TokenCreated: null,
  TokensAged: "cluster",
  TokenRevoked: "cluster",
  NamespaceCreated: "cluster",
  NamespacePolicyChanged: "cluster",
  NamespaceDeleted: "cluster",
  NamespaceMemberSet: "cluster",
  NamespaceMemberRemoved: "cluster",
  NamespacePrincipalsRecorded: null,
  BuiltInPrincipalRecorded: "stores",
  PrincipalsConfined: null,
  PrincipalReleased: null,
  CertificateSeen: "cluster",
  CertificateRevoked: "cluster",
  NetworkRangesSet: null,
  AgentNetworkChanged: null,
  NetworkEncryptionChanged: "agents",
  NetworkCreated: "networks",
  NetworkDeleted: "networks",
  VirtualAddressAssigned: null,
  BackendsDeclared: null,
  VirtualAddressesRenewed: null,
  VirtualAddressesReleased: null,
  FenceRaised: null,
  FencesLifted: null,
  TaskNetworkAttached: null,
  TaskNetworksChanged: "networks",
  DemandStated: "frameworks",
  TaskHealthChanged: null,
  TaskTimeLimitExtended: "frameworks",
  PreemptionStarted: "tasks",
  PreemptionBackedOff: null,
  PreemptionAccepted: null,
  PreemptionAdvanced: null,
  PreemptionReleased: null,
  PreemptionEnded: "tasks",
  HoldPlaced: "frameworks",
  HoldReleased: "frameworks",
  RestartHoldsPlaced: "frameworks",
  RestartHoldsReleased: "frameworks",
  CrashRecorded: null,
  TasksRelaunched: null,
  AgentClaimed: null,
  AgentReleased: null,
  VolumeCreated: "volumes",
  VolumeMounted: "volumes",
  VolumeInitialized: "volumes",
  VolumeAdopted: "volumes",
  VolumeResized: "volumes",
  VolumeMoveStarted: "volumes",
  VolumeFrozen: "volumes",
  VolumeMoved: "volumes",
  VolumeMoveEnded: "volumes",
  VolumeReclaimed: "volumes",
  VolumeRemoved: "volumes",
  CephConfigured: "volumes",
  RbdAssigned: "volumes",
  RbdHolderChanged: "volumes",
  RbdProblemChanged: "volumes",
  RbdImageDiscarded: "volumes",
  RbdDeletionEnded: "volumes",
  BackupRepositoryChanged: "volumes",
  BackupPruneRequested: "volumes",
  BackupPruneStarted: "volumes",
  BackupPruneFinished: "volumes",
  BackupRepositoryReplaced: "volumes",
  BackupCheckRequested: "volumes",
  BackupCheckFinished: "volumes",
  BackupDamageChanged: "volumes",
  VolumeVerificationRequested: "volumes",
  VolumeVerificationFinished: "volumes",
  VolumeVerificationCanceled: "volumes",
  VolumeSizeAccepted: "volumes",
  BackupsMeasured: "volumes",
  VolumeBackupsDeleted: "volumes",
  VolumeBackupConfigured: "volumes",
  VolumeBackupRequested: "volumes",
  VolumeBackupFinished: "volumes",
  VolumeRestoreStarted: "volumes",
  VolumeRestoreFailed: "volumes",
  VolumeRestored: "volumes",
  ImageAdded: "images",
  ImageTagged: "images",
  ImageUntagged: "images",
  ImageRemoved: "images",
  ImageRefused: "agents",
  ConditionRaised: "cluster",
  ConditionCleared: "cluster",
  ActionSkipped: "cluster",
  SecretReencrypted: null,
  WeightsUpdated: "roles",
  QuotasUpdated: "roles",
  FiltersExpired: "offers",
  StoreChanged: "stores",
  StoreRemoved: "stores",
  StoreAdopted: "stores",
  SecretsMoved: "stores",
  FrameworkSubscribed: "frameworks",
  FrameworkUpdated: "frameworks",
  FrameworkDisconnected: "frameworks",
  FrameworkRemoved: "frameworks",
  FrameworkSuppressed: "frameworks",
  FrameworkRevived: "frameworks",
  AgentRegistered: "agents",
  AgentReregistered: "agents",
  AgentResumed: "agents",
  AgentDisconnected: "agents",
  AgentUnreachable: "agents",
  AgentCorrected: "agents",
  AgentHistoryForgotten: null,
  AgentRemoved: "agents",
  AgentDeactivated: "agents",
  AgentReactivated: "agents",
  AgentDrainStarted: "agents",
  AgentDrained: "agents",
  DrainRequested: "agents",
  DrainAdvanced: "agents",
  WindowDrainSet: "maintenance",
  OversubscriptionChanged: "agents",
  AgentResourcesConverted: "agents",
  MaintenanceScheduled: "maintenance",
  MaintenanceStarted: "maintenance",
  MaintenanceStopped: "maintenance",
  InverseOffersMade: "maintenance",
  InverseOffersAnswered: "maintenance",
  InverseOffersRescinded: "maintenance",
  OffersMade: "offers",
  OffersAccepted: "offers",
  OffersDeclined: "offers",
  OffersDiscarded: "offers",
  OffersRescinded: "offers",
  OperationAcknowledged: null,
  OperationsTold: null,
  OperationRefused: null,
  TaskRefused: "tasks",
  TaskUnreachable: "tasks",
  TaskRecovered: "tasks",
  TaskStatusAcknowledged: "tasks",
  TaskKillRequested: "tasks",
  TaskLaunched: "tasks",
  TaskGroupLaunched: "tasks",
  TaskStatusUpdated: "tasks",
  ExecutorExited: "tasks",
};
