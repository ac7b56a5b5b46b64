// Tracks which parts of the cluster state have changed, so that the web UI refetches only the affected views.
import type { Event } from "../state/events.ts";
import type { Follower } from "./follower.ts";
import { markOf } from "./marks.ts";

type Part =
  | "cluster"
  | "frameworks"
  | "agents"
  | "tasks"
  | "offers"
  | "roles"
  | "maintenance"
  | "stores"
  | "marks";

/** The changes that were committed since the previous notification. */
export interface News {
  readonly index: number;
  /** The time of the latest entry, in milliseconds since the epoch. */
  readonly time: number;
  readonly touched: readonly Part[];
}

/** The rate limit for each part: a burst of this many notifications, then one per interval. */
const AT_ONCE_MAX = 3;
const STRETCH_MS = 1_000;

export class NewsDesk {
  readonly #follower: Follower;
  readonly #touched = new Set<Part>();
  /** A leaky bucket per part: its notifications, minus one for each elapsed interval. */
  readonly #told = new Map<Part, number>();
  #stretch = 0;

  constructor(follower: Follower) {
    this.#follower = follower;
    follower.watch((event) => {
      const part = PART_OF[event.kind];
      if (part !== null) this.#touched.add(part);
      const isMark = !this.#touched.has("marks") && markOf(event, NOWHERE, follower.state) !== null;
      if (isMark) this.#touched.add("marks");
    });
  }

  /**
   * Returns the changes since the previous call. Rate-limited parts are released together, so that clients send the
   * same queries at the same time and can share responses.
   * @param nowMs any monotonic clock
   */
  take(nowMs: number): News {
    this.#forgive(Math.floor(nowMs / STRETCH_MS));
    const touched = [...this.#touched].filter((part) => (this.#told.get(part) ?? 0) < AT_ONCE_MAX);
    for (const part of touched) {
      this.#touched.delete(part);
      this.#told.set(part, (this.#told.get(part) ?? 0) + 1);
    }
    return { index: this.#follower.index, time: this.#follower.state.wall, touched };
  }

  #forgive(stretch: number): void {
    for (const [part, times] of this.#told)
      this.#told.set(part, Math.max(0, times - (stretch - this.#stretch)));
    this.#stretch = stretch;
  }
}

/** A placeholder: only the existence of a mark matters here. */
const NOWHERE = { index: 0, wall: 0 };

/** Null for events that affect no view. */
const PART_OF: { readonly [Kind in Event["kind"]]: Part | null } = {
  ClusterFounded: "cluster",
  FormatRaised: null,
  LeaderElected: "cluster",
  PolicyChanged: "cluster",
  DigestRecorded: null,
  TokenCreated: null,
  TokenRevoked: null,
  CertificateSeen: null,
  CertificateRevoked: null,
  AgentClaimed: null,
  AgentReleased: null,
  WeightsUpdated: "roles",
  QuotasUpdated: "roles",
  FiltersExpired: "offers",
  StoreChanged: "stores",
  StoreRemoved: "stores",
  StoreAdopted: "stores",
  FrameworkSubscribed: "frameworks",
  FrameworkUpdated: "frameworks",
  FrameworkDisconnected: "frameworks",
  FrameworkRemoved: "frameworks",
  FrameworkSuppressed: "frameworks",
  FrameworkRevived: "frameworks",
  AgentRegistered: "agents",
  AgentReregistered: "agents",
  AgentDisconnected: "agents",
  AgentUnreachable: "agents",
  AgentCorrected: "agents",
  AgentHistoryForgotten: null,
  AgentRemoved: "agents",
  AgentDeactivated: "agents",
  AgentReactivated: "agents",
  AgentDrainStarted: "agents",
  AgentDrained: "agents",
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
