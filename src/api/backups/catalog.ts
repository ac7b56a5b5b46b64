// Asks an agent about the repository, on behalf of a request.
import type {
  BackupJob,
  BackupJobResult,
  RepositoryAccess,
  SnapshotListing,
} from "../../contract/backups/frames.ts";
import { randomUuid } from "../../kernel/random.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { BaseContext } from "../base-context.ts";
import { type Reply, text } from "../http/reply.ts";
import type { BackupAgents } from "./agents.ts";
import { BACKUP_LISTS_RUNNING_MAX } from "./limits.ts";

export class BackupCatalog {
  readonly #agents: BackupAgents;
  readonly #random: BaseContext["random"];
  /** The clients that await a list. */
  readonly #waiting = new Set<string>();

  constructor(agents: BackupAgents, random: BaseContext["random"]) {
    this.#agents = agents;
    this.#random = random;
  }

  open(repository: RepositoryAccess): Promise<Result<BackupJobResult, Reply>> {
    return this.#ask(repository, { do: "open" });
  }

  /** @param client each has one list at a time, so that it cannot keep the others from restoring */
  async list(
    repository: RepositoryAccess,
    tags: readonly string[],
    client: string,
  ): Promise<Result<SnapshotListing, Reply>> {
    if (this.#waiting.has(client) || this.#waiting.size >= BACKUP_LISTS_RUNNING_MAX)
      return err(text(429, "Too many lists of backups are being read", ["Retry-After", "1"]));
    this.#waiting.add(client);
    const result = await this.#ask(repository, { do: "list", tags }).finally(() =>
      this.#waiting.delete(client),
    );
    if (!result.ok) return result;
    const { snapshots = [], unpaired = [], unreadableIds = [] } = result.value;
    return ok({ snapshots, unpaired, unreadableIds });
  }

  async #ask(repository: RepositoryAccess, job: BackupJob): Promise<Result<BackupJobResult, Reply>> {
    const result = await this.#agents.runAnywhere({ id: randomUuid(this.#random), repository, job });
    if (result === null) return err(text(503, "No agent that supports backups is connected"));
    return result.error === undefined
      ? ok(result)
      : err(text(409, `Cannot open the backup repository: ${result.error}`));
  }
}
