// The requests and responses of `/v2/applications`. An application is the services and jobs that are released together.
// Its id is a path, such as `/shop`. Times are RFC 3339 timestamps.

type Definition = Readonly<Record<string, unknown>>;

/** The body of `POST /v2/releases`. The definitions are complete, with absolute ids. */
export interface ReleaseRequest {
  /** Defaults to the application that has the parts already, or else to their common group or the first part's path. */
  readonly application?: string;
  /** Makes `application` a copy of this group. Only a request with the same value may change that application again. */
  readonly copyOf?: string;
  /** An app without `instances` and a pod without `scaling` keep their count. */
  readonly services?: readonly { readonly kind: "app" | "pod" | "group"; readonly body: Definition }[];
  /** In Metronome's or Chronos' format. */
  readonly jobs?: readonly Definition[];
  /** The application and its volumes are removed this long after its latest release. Later releases inherit it. */
  readonly expiresAfterSeconds?: number;
}

/** The response to a release, a rollback and a removal, and to their dry runs. */
export interface ReleaseResponse {
  readonly application: string;
  /** The release to follow. A request that changes nothing gets the current one. Absent in a dry run, and for empty groups. */
  readonly release?: ReleaseView;
  /** The number of the release that a rollback returns to. */
  readonly restores?: number;
  readonly changes: readonly PartChange[];
  /** The named volumes that a removal deletes. */
  readonly volumes?: readonly string[];
  /** The named volumes of a new copy that exist already. */
  readonly reusedVolumes?: readonly string[];
}

export interface PartChange {
  readonly part: "service" | "job";
  readonly id: string;
  readonly kind: "new" | "changed" | "deleted";
  /** Empty unless the part is changed. */
  readonly fields: readonly { readonly field: string; readonly before?: unknown; readonly after?: unknown }[];
}

/**
 * `failed` and `rolled-back`: all parts have returned to what ran before, or are returning. `superseded`: a newer release
 * has taken over. `canceled`: a user has canceled a deployment or deleted a service, and the jobs are unchanged.
 */
export type ReleaseOutcome = "finished" | "failed" | "rolled-back" | "superseded" | "canceled";

export interface ReleaseView {
  readonly application: string;
  /** From 1. */
  readonly number: number;
  /** A `snapshot` records what ran before an apply, if no release had that. */
  readonly kind: "apply" | "snapshot" | "rollback" | "removal";
  readonly restores?: number;
  readonly createdAt: string;
  readonly createdBy?: string;
  /** `paused`: it waits for the promotion of canaries. `failing`: instances keep exiting, and nothing ran before them. */
  readonly status: ReleaseOutcome | "running" | "paused" | "failing";
  /** Why it has not finished. */
  readonly reason?: string;
  /** For `/v2/outcomes` and `/v2/deployments`. Absent if no service needed a deployment. */
  readonly deployment?: { readonly deploymentId: string; readonly version: string };
  readonly expiresAt?: string;
  readonly services: readonly ReleasedService[];
  readonly jobs: readonly string[];
}

export interface ReleasedService {
  readonly id: string;
  readonly version: string;
  /** The digest of each image, once a task has reported it. Empty if the version is no longer in the history. */
  readonly images: Readonly<Record<string, string | null>>;
}

/** `GET /v2/applications` lists each with only its latest release. */
export interface ApplicationView {
  readonly id: string;
  /** The number of the latest release that has finished. */
  readonly current?: number;
  /** Newest first. */
  readonly releases: readonly ReleaseView[];
}

/** The first log format in which the services record releases. */
export const RELEASES_SINCE = 17;
