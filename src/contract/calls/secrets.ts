// The responses of `/v2/secrets`. None has a value.
import type { ReleaseView } from "./releases.ts";

/** A service or a job that the client may view. */
export interface SecretUser {
  readonly kind: "service" | "job";
  readonly id: string;
  /** The version that it is pinned to. Without one, each task gets the value at its launch. */
  readonly version?: number;
  /** It gets the current value only with a rollout, a restart or a new definition. */
  readonly isOutdated: boolean;
}

export interface SecretView {
  readonly name: string;
  readonly version: number;
  /** A restore of a backup from before log format 17 has changed the version. */
  readonly isRestored?: true;
  /** The replaced values that are kept, oldest first. Only in the list. */
  readonly oldVersions?: readonly number[];
  /** Absent while the services or the jobs are not running. */
  readonly usedBy?: readonly SecretUser[];
  /** The secret had this value already, so it keeps its version. */
  readonly isUnchanged?: true;
}

export interface DestroyedVersions extends SecretView {
  readonly destroyed: readonly number[];
}

export interface SecretRollout {
  readonly name: string;
  readonly version: number;
  /** One for each application whose parts use the secret. */
  readonly releases: readonly ReleaseView[];
  /** Restarts the services that belong to no application, if there are any. For `/v2/outcomes`. */
  readonly deployment?: { readonly deploymentId: string; readonly version: string };
  readonly updated: readonly SecretUser[];
  /** These keep their value. */
  readonly refused: readonly (SecretUser & { readonly message: string })[];
}
