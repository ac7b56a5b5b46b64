// How the routes of secrets reach the workloads of another framework.
import type { SecretVersions } from "../../../kernel/secret-versions.ts";
import type { RequestScope } from "./route.ts";

export interface WorkloadSecrets {
  readonly id: string;
  readonly path: string;
  /** The names of all secrets that it uses. */
  readonly names: readonly string[];
  readonly versions: SecretVersions | undefined;
}

export interface JobSecrets {
  /** Undefined while the jobs are not running. */
  list(): readonly WorkloadSecrets[] | undefined;
  /** Pins the job to the current values, with the client's rights. Resolves to the reason if that is refused. */
  refresh(id: string, scope: RequestScope): Promise<string | undefined>;
}
