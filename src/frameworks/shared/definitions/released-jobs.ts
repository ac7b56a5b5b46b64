// What the services need from the jobs to carry out a release. The services store a job's definition, and never read it.
import type { PartChange } from "../../../contract/calls/releases.ts";
import type { Result } from "../../../kernel/result.ts";
import type { SecretVersions } from "../../../kernel/secret-versions.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { LaunchRequirements } from "../auth/launch-requirements.ts";
import type { Namespaces } from "./namespaces.ts";
import type { OtherWorkloads } from "./one-writer.ts";
import type { Rejection } from "./rejection.ts";

export interface ReleasedJob {
  readonly id: string;
  /** As the jobs have admitted it, with its namespace's role, its Unix user and the versions of its secrets. */
  readonly definition: object;
  /** The named volumes that it mounts. */
  readonly volumes: readonly string[];
  readonly secretVersions?: SecretVersions;
}

export interface JobsChange {
  readonly jobs: readonly ReleasedJob[];
  readonly removed: readonly string[];
}

export interface JobsCheck {
  readonly namespaces: Namespaces;
  /** The services as the release will leave them. */
  readonly services: OtherWorkloads;
  readonly dropVolumes: boolean;
  readonly mayView: (path: string) => boolean;
}

export interface ReleasedJobs {
  ids(): readonly string[];
  find(id: string): ReleasedJob | undefined;
  /** The named volumes of all other jobs. */
  volumesExcept(ids: ReadonlySet<string>): readonly string[];
  /** Reads a job in Metronome's or Chronos' format. */
  parse(body: object, namespaces: Namespaces): Result<ReleasedJob, Rejection>;
  withCurrentSecrets(job: ReleasedJob): ReleasedJob;
  requirementsOf(job: ReleasedJob): LaunchRequirements;
  /** Checks all but the user's permissions, as if the whole change had been made. */
  check(change: JobsChange, context: JobsCheck): Rejection | undefined;
  /** @returns undefined if both run the same */
  diff(before: ReleasedJob | undefined, after: ReleasedJob): PartChange | undefined;
  /**
   * Makes the whole change or none of it. Repeating it is harmless. It rejects if it may succeed later.
   * @param digests by image name: a job with one of these images is pinned to it
   * @returns why the jobs refuse it
   */
  apply(
    change: JobsChange,
    digests: Readonly<Record<string, string>>,
    audit: Omit<UserRequest, "about"> | undefined,
  ): Promise<string | undefined>;
}
