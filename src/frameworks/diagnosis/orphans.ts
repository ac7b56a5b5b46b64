// The history view `orphans`, which `tepui orphans` prints.
import type { Finding } from "../runtime/survivors.ts";

export interface Orphan {
  readonly type: "task" | "volume" | "framework" | "layer";
  readonly id: string;
  /** `changed`: the owner exists, but has an older definition than the task. */
  readonly state: "orphan" | "changed";
  readonly kind: Finding["kind"];
  readonly owner: string;
  /** Empty for a framework. */
  readonly hostname: string;
  /** Null if it cannot be adopted. */
  readonly adopt: string | null;
  /** A command. */
  readonly remove: string;
}

export interface OrphansView {
  readonly orphans: readonly Orphan[];
  /** The frameworks that have not looked for orphans since the restore. */
  readonly pending: readonly string[];
  /** The ids of all Docker containers, which are those of their layers. Null if the reader may not view all. */
  readonly containers: readonly string[] | null;
}
