// A parsed request to change the desired state.
import type { Result } from "../../../../kernel/result.ts";
import type { IgnoredField } from "../../../shared/definitions/combinators.ts";
import type { Rejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { DesiredState, RunSpec } from "../../model.ts";

/**
 * A request that passed schema validation. Pass `change` to `Services.change`; it validates against the state at that
 * time.
 */
export interface Edit {
  /** Absolute ids of the apps, pods or groups in the request. */
  readonly ids: readonly PathId[];
  /** Fields that Marathon would ignore. `toFieldWarnings` turns them into warnings. */
  readonly ignoredFields: readonly IgnoredField[];
  readonly change: (desired: DesiredState, version: string) => Result<DesiredState, Rejection>;
}

/** Earlier versions, for rollback requests. */
export interface VersionHistory {
  readonly spec: (id: PathId, version: string) => RunSpec | undefined;
  /** The desired state as of that version. */
  readonly desiredState: (version: string) => DesiredState | undefined;
  /** Says so if the history no longer has what this run spec, or one in this group, was at that version. */
  readonly removal?: (id: PathId, version: string) => string | undefined;
}
