// Formats of log entries and snapshots. Masters are replaced one by one, so this program reads and writes each format from
// OLDEST_FORMAT_WRITTEN on, and uses the one that is in force (ClusterState.format). From there on a format only adds to the one
// before: what it knew stays as it was. Older ones are only read: they are lifted step by step, and a step is never changed
// again, for logs of every version live on in archives.

import { chunkedSnapshots } from "./chunked-snapshots.ts";
import { encodedTasks } from "./encoded-tasks.ts";
import type { Migration } from "./migration.ts";

export type { Migration } from "./migration.ts";
export { isOfThisFormat } from "./old-digests.ts";

/** The newest: written as soon as all masters of the group can read it. */
export const FORMAT_VERSION = 7;

/** What masters of the oldest version read that may still be in the group. */
export const OLDEST_FORMAT_WRITTEN = 3;

/** The first in which the wall clock stands beside the cluster's own; before, one time was both. */
export const WALL_TIME_SINCE = 4;

/** The first in which events say who asked for them. */
export const SIGNED_SINCE = 5;

/** The first that knows certificates, whose an agent's id is, and tokens that are good at one agent only. */
export const CERTIFICATES_SINCE = 6;

/** The first in which tasks hold encrypted secrets, and in which every master resolves secret references. */
export const TASK_SECRETS_SINCE = 7;

/** In order, one for each version from 1 to OLDEST_FORMAT_WRITTEN - 1. */
export const MIGRATIONS: readonly Migration[] = [chunkedSnapshots, encodedTasks];

export type Migratable = "event" | "state";

/** Lifts a value of version `from` to the newest that the list leads to; newer ones need none of it. */
export function migrate(
  value: unknown,
  what: Migratable,
  from: number,
  migrations: readonly Migration[] = MIGRATIONS,
): unknown {
  let current = value;
  for (const migration of migrations) if (migration.from >= from) current = migration[what](current);
  return current;
}
