// Bugs of moves, backups and prunes of volumes.
import type { Mutant } from "../mutant.ts";

function mutant(
  id: string,
  seed: number,
  why: string,
  file: string,
  [old, replacement]: readonly [string, string],
): Mutant {
  return {
    id,
    why,
    edits: [{ file: `src/${file}.ts`, old, new: replacement }],
    world: "backups",
    seed,
    ticks: 18_000,
  };
}

export const BACKUP_MUTANTS: readonly Mutant[] = [
  mutant(
    "60a",
    4,
    "The source of a move is deleted before the target has confirmed the switch.",
    "state/named-volumes/moves/decide",
    ['if (step === "confirmed") return each(', "if (true) return each("],
  ),
  mutant(
    "61a",
    1,
    "The prune omits --host, so each volume's retention applies to all.",
    "agents/backups/prune",
    ["...hosts, ", ""],
  ),
  mutant("61b", 1, "All volumes get the first volume's retention.", "api/backups/retention", [
    "byRules.get(JSON.stringify(keep)) ??",
    "[...byRules.values()][0] ??",
  ]),
  mutant("61c", 7, "The backup before a sharp drop in size is not kept.", "kernel/volumes/backup-policy", [
    "return bytesAfter < bytesBefore / 2 &&",
    "return false &&",
  ]),
  mutant(
    "62a",
    1,
    "Adoption drops `initialized`, so the volume counts as unused.",
    "state/restore/adopt-volumes",
    ["...(named.initialized ? [", "...(false ? ["],
  ),
  mutant("63a", 3, "A snapshot that lacks files gets a record.", "agents/backups/save", [
    'if (omission === "" && (output.code === 0 || hasVanished)) return id;',
    "return id;",
  ]),
  mutant("63b", 79, "A backup into a damaged repository is not read back.", "api/backups/work", [
    "const readsBack = damage !== undefined;",
    "const readsBack = false;",
  ]),
  mutant("63c", 6, "A restore takes the backup before a damaged one.", "api/backups/choice", [
    "if (doubt === undefined) return ok(chosen);",
    "return ok(chosen);",
  ]),
  mutant("63d", 1, "The blobs of a truncated pack are not looked up in the index.", "agents/backups/check", [
    "blobs.add(id);",
    "void id;",
  ]),
  mutant("63e", 2, "A denied request counts as damage.", "agents/backups/check", [
    "error !== undefined && !hasPassed",
    "false",
  ]),
  mutant("63f", 20, "A snapshot that restic has skipped counts as absent.", "agents/backups/restic", [
    "this.#checkComplete(findings, options);",
    "",
  ]),
  mutant("64a", 1, "An agent takes every lock that is in its way for abandoned.", "agents/backups/locks", [
    "own.includes(lock.hostname) || this.#isExpired(lock)",
    "true",
  ]),
];
