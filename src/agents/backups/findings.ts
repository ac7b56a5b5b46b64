// Parses restic's error output. Its exit code tells neither damage from a failure of access, nor whether it skipped a file.
import { RESTIC_FINDINGS_MAX } from "./limits.ts";

/** restic has received the data and cannot use it. */
const CORRUPTION =
  /ciphertext verification failed|(invalid|wrong) data returned|not found in (the )?(index|repository)|unknown blob/i;
/** S3 also says that an access key or a bucket does not exist. */
const MISSING = /(specified key|>) does not exist|no such file/;
/** A truncated file and an interrupted download look alike. */
const SHORT_READ = /too.short|EOF|range/i;
const REQUEST =
  /^((?:Load|List|Stat)\(.*?\)) (?:operation successful|(failed|returned error, retrying after \S+): (.*))/;
const DAMAGED_PACK =
  /^Pack ID does not match, want ([0-9a-f]+)|^pack ([0-9a-f]+)(?:: unexpected file size|: does not exist| contains \d+ errors(?!.*download error))/;
const MISSING_BLOB = /\bblob ([0-9a-f]{64}) not found/;
const SKIPPED_SNAPSHOT = /^(?:could not load snapshot |Ignoring ")([0-9a-f]{8})/;
const NOT_REMOVED = /^unable to remove .* from the repository/;
const PACK_OF_REQUEST = /<data\/([0-9a-f]{8})/;

/** restic 0.14 reports neither that a retry has succeeded nor that it gives up, which it does after this many. */
const RETRIES = 10;

interface Failure {
  readonly error: string;
  readonly retries: number;
}

export class Findings {
  /** By the first eight digits of the ID, because restic abbreviates it in some lines. */
  readonly damagedPacks: Map<string, string>;
  readonly missingBlobs = new Set<string>();
  /** restic skips these, and still exits with 0. */
  readonly damagedSnapshots = new Set<string>();
  /** The first line about other work that restic has skipped. */
  omission: string | undefined;
  #hasCorruption = false;
  /** By request to the repository, unless a retry is known to have succeeded. */
  readonly #failures = new Map<string, Failure>();

  /** @param earlier of a check, whose damaged packs explain why requests for them fail */
  constructor(earlier?: Findings) {
    this.damagedPacks = new Map(earlier?.damagedPacks);
  }

  add(line: string): void {
    const [, request, outcome, error] = REQUEST.exec(line) ?? [];
    if (request === undefined) this.#addResult(line);
    else if (error === undefined) this.#failures.delete(request);
    else if (hasRoom(this.#failures)) {
      const retries = outcome === "failed" ? RETRIES : (this.#failures.get(request)?.retries ?? 0) + 1;
      this.#failures.set(request, { error, retries });
    }
  }

  isAboutDamagedPack(line: string): boolean {
    return this.damagedPacks.has(PACK_OF_REQUEST.exec(line)?.[1] ?? "");
  }

  /** The error of a request that no known damage explains. restic reports what it could not read as damaged too. */
  accessError(): string | undefined {
    const hasOtherCause = this.#hasCorruption || this.damagedPacks.size > 0;
    for (const [request, { error, retries }] of this.#failures) {
      const isExplained = this.isAboutDamagedPack(request) || CORRUPTION.test(error);
      if (!isExplained && (retries >= RETRIES || !hasOtherCause)) return error;
    }
    return undefined;
  }

  showsDamage(): boolean {
    return this.#hasCorruption || this.#hasPackFailure(MISSING);
  }

  hasShortRead(): boolean {
    return this.#hasPackFailure(SHORT_READ);
  }

  #hasPackFailure(cause: RegExp): boolean {
    return [...this.#failures].some(
      ([request, { error }]) => PACK_OF_REQUEST.test(request) && cause.test(error),
    );
  }

  #addResult(line: string): void {
    const [pack, blob, snapshot] = [DAMAGED_PACK, MISSING_BLOB, SKIPPED_SNAPSHOT].map((pattern) =>
      pattern.exec(line)?.findLast(Boolean),
    );
    const isCorrupt = CORRUPTION.test(line);
    this.#hasCorruption ||= isCorrupt;
    if (pack !== undefined && hasRoom(this.damagedPacks)) this.damagedPacks.set(pack.slice(0, 8), pack);
    if (blob !== undefined && hasRoom(this.missingBlobs)) this.missingBlobs.add(blob);
    if (NOT_REMOVED.test(line)) this.omission ??= line;
    // A prune may delete a snapshot while it is being listed.
    if (snapshot === undefined || MISSING.test(line)) return;
    if (isCorrupt && hasRoom(this.damagedSnapshots)) this.damagedSnapshots.add(snapshot);
    else this.omission ??= line;
  }
}

function hasRoom({ size }: { readonly size: number }): boolean {
  return size < RESTIC_FINDINGS_MAX;
}
