// The responses of `/v2/definitions`, which are the same for services and jobs.
import type { Detail } from "../definitions/rejection.ts";

export interface StoredDefinition {
  /** Empty for a definition that does not exist. */
  readonly revision: string;
  readonly definition: object;
}

/** The response to a dry run. */
export interface DefinitionPreview {
  readonly id: string;
  readonly before: object | null;
  readonly after: object;
  readonly warnings: readonly Detail[];
  /** What a task needs, for the masters to check. */
  readonly task?: string;
  /** Whether a running deployment blocks the change. */
  readonly needsForce: boolean;
}

export type AppliedDefinition = DefinitionPreview | Pick<DefinitionPreview, "id">;
