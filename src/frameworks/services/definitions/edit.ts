// A parsed request to change the desired state.
import type { Result } from "../../../kernel/result.ts";
import type { RunSpec, Wanted } from "../model.ts";
import type { Unknown } from "./reader.ts";
import type { Refusal } from "./refusal.ts";
import type { PathId } from "./types.ts";

/**
 * A request that passed schema validation. Pass `change` to `Services.change`; it validates against the state at that
 * time.
 */
export interface Edit {
  /** Absolute ids of the apps, pods or groups in the request. */
  readonly ids: readonly PathId[];
  /** Fields that Marathon would ignore. `toFieldWarnings` turns them into warnings. */
  readonly unknown: readonly Unknown[];
  readonly change: (wanted: Wanted, version: string) => Result<Wanted, Refusal>;
}

/** Earlier versions, for rollback requests. */
export interface Past {
  readonly spec: (id: PathId, version: string) => RunSpec | undefined;
  /** The desired state as of that version. */
  readonly wanted: (version: string) => Wanted | undefined;
}
