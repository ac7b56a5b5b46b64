// The record of a release: the services and jobs of an application, as one value. An application exists while it has one.
import type { ReleaseOutcome, ReleaseView } from "../../../../contract/calls/releases.ts";
import type { Skewed } from "../../../runtime/steady-time.ts";
import type { ReleasedJob, ReleasedJobs } from "../../../shared/definitions/released-jobs.ts";
import type { PathId } from "../../../shared/definitions/types.ts";

export interface Release {
  readonly application: PathId;
  readonly number: number;
  readonly kind: ReleaseView["kind"];
  readonly restores?: number;
  /** The group that the application is a copy of. Later releases inherit it. */
  readonly copyOf?: PathId;
  /** Its time, which orders the releases of all applications. */
  readonly version: string;
  readonly createdBy?: string;
  /** The version of each service. The stored version has the digests, config files and secret versions. */
  readonly services: Readonly<Record<PathId, string>>;
  /** The services that it waits for, and the version to which each returns if it fails. Null if it has created the service. */
  readonly before: Readonly<Record<PathId, string | null>>;
  readonly jobs: readonly JobPart[];
  readonly removedJobs: readonly string[];
  /** The deployment that rolls it out, or that returns its services. */
  readonly deployment?: { readonly deploymentId: string; readonly version: string };
  /** Its services have finished, so only its jobs and volumes remain. */
  readonly isServed?: true;
  /** Absent while it runs. */
  readonly outcome?: ReleaseOutcome;
  /** Why it has not finished. */
  readonly reason?: string;
  /** Only that of the latest release counts. */
  readonly expiry?: Expiry;
  /** A removal that deletes data: the persistent volumes of `before`, and these named ones unless they are older than `sinceMs`. */
  readonly volumes?: { readonly names: readonly string[]; readonly sinceMs?: number };
}

export interface JobPart extends ReleasedJob {
  /** `created`: the job did not exist before. `kept`: the request has not named it, so the release does not write it. */
  readonly role?: "created" | "kept";
}

/** The times are wall times. */
export interface Expiry extends Skewed {
  readonly afterSeconds: number;
  readonly at: number;
  /** When the application was created. */
  readonly sinceMs: number;
}

/** A checked request for a release. The core adds the versions. */
export interface ReleasePlan
  extends Pick<Release, "application" | "kind" | "restores" | "copyOf" | "jobs" | "removedJobs" | "volumes"> {
  /** The latest release when the plan was made, or 0. The plan is refused if that has changed, or has ended since. */
  readonly follows: number;
  readonly followsOutcome: ReleaseOutcome | undefined;
  /** The services that the request names, and the application's others. */
  readonly named: readonly PathId[];
  readonly kept: readonly PathId[];
  readonly expiresAfterSeconds?: number | undefined;
  /** The jobs as they are. Set if the core must first record a snapshot. */
  readonly snapshot?: readonly ReleasedJob[] | undefined;
}

/** Each application's releases, oldest first. */
export type Applications = ReadonlyMap<PathId, readonly Release[]>;

export interface ReleasePorts {
  /** Undefined while the jobs are not active in this process. */
  jobs(): ReleasedJobs | undefined;
  hasVolume(name: string): Promise<boolean>;
  /** Succeeds if the volume does not exist, or was created before `sinceMs`. */
  removeVolume(name: string, sinceMs: number | undefined): Promise<void>;
}

/** Derived from the running releases. */
export interface ReleaseProgress {
  /** The application whose release waits for each service. */
  readonly awaitedBy: Map<PathId, PathId>;
  /** By application: the services that have not finished. */
  readonly pending: Map<PathId, Set<PathId>>;
  /** By application: when to hand over its jobs and volumes again. Infinite while that is in flight. */
  readonly commitAt: Map<PathId, number>;
}

export interface Commit {
  readonly kind: "commit-release";
  readonly release: Release;
  /** Of the images of its services, by name. */
  readonly digests: Readonly<Record<string, string>>;
}

/** What a request may do to the latest release without creating another. */
export type ReleaseAmendment =
  | { readonly kind: "roll-back" }
  | { readonly kind: "renew"; readonly expiresAfterSeconds: number | undefined };
