// The history view `orphans`, which `tepui orphans` prints.

import { type Finding, SUBMISSION_KIND } from "../../frameworks/runtime/survivors.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";

export interface Orphan {
  readonly type: "task" | "volume" | "framework" | "layer";
  readonly id: string;
  /** `changed`: the owner exists, but has an older definition than the task. */
  readonly state: "orphan" | "changed";
  readonly kind: Finding["kind"];
  readonly owner: string;
  /** Empty for a framework. */
  readonly hostname: string;
  readonly agentName?: string;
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

export function orphanLines({
  type,
  id,
  state,
  kind,
  owner,
  hostname,
  agentName = hostname,
  adopt,
  remove,
}: Orphan): readonly string[] {
  const cause = state === "orphan" ? "is not in the backup" : "was changed after the backup";
  return [
    `${type} ${id}${agentName === "" ? "" : ` on ${agentName}`}: ${kind} ${kind === "job" || kind === SUBMISSION_KIND ? jobName(owner) : owner} ${cause}`,
    ...(adopt === null ? [] : [`  to adopt it:  ${adopt}`]),
    `  to remove it: ${remove}`,
  ];
}
