// What the leader does for Ceph without a request.
import type { AgentId } from "../../kernel/ids.ts";
import type { RbdReport } from "../../kernel/volumes/rbd.ts";
import type { BaseContext } from "../base-context.ts";
import type { SecretBox } from "../store/secrets.ts";
import { RbdDeletions } from "./deletions.ts";
import { Failovers } from "./failovers.ts";
import { PoolWatch } from "./pool-watch.ts";

export class CephWork {
  readonly #deletions: RbdDeletions;
  readonly #failovers: Failovers;
  readonly #pool: PoolWatch;

  constructor(context: BaseContext, secrets: SecretBox | null) {
    this.#deletions = new RbdDeletions(context, secrets);
    this.#failovers = new Failovers(context, secrets);
    this.#pool = new PoolWatch(context, secrets);
  }

  /** Starts the work that the state calls for. */
  schedule(): void {
    this.#deletions.schedule();
    this.#pool.start();
  }

  onReport(agentId: AgentId, report: RbdReport): void {
    if (report.step !== "problem") return;
    if (report.isStalled) this.#pool.suspect(agentId);
    this.#failovers.onReport(agentId, report);
  }

  stop(): void {
    for (const each of [this.#deletions, this.#failovers, this.#pool]) each.stop();
  }
}
