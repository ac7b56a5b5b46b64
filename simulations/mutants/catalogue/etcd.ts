// Bugs of the etcd adapter.
import type { Mutant } from "../mutant.ts";
import { edit, mutant } from "./kubernetes.ts";

export const ETCD_MUTANTS: readonly Mutant[] = [
  mutant(
    "50a",
    1,
    "A transaction is acknowledged before it is committed.",
    edit("etcd/calls", "await database.commit();", "database.commit().catch(() => undefined);"),
  ),
  mutant(
    "50b",
    2,
    "A deletion is not stored, so the object returns after a failover.",
    edit("etcd/database", "this.#apply(name, undefined, true);", "this.#apply(name, undefined, false);"),
  ),
  mutant(
    "51a",
    11,
    "A new term continues after the newest stored object, although a deletion had a later revision.",
    edit(
      "etcd/database",
      "decodeRecord(recordType(number), reserved) + 2;",
      "Math.max(1, ...kvs.map(({ modRevision }) => modRevision));",
    ),
  ),
  {
    id: "51b",
    why: "After a restore, revisions continue from those that the backup has reserved.",
    edits: [edit("etcd/database", "Math.max(next, restored);", "next;")],
    world: "mixed",
    seed: 39,
    ticks: 2_000,
  },
  mutant(
    "52a",
    1,
    "A watch that resumes at a compacted revision skips the lost history.",
    edit("etcd/watch-stream", "if (watch.next < keyspace.compacted) {", "if (false) {"),
  ),
];
