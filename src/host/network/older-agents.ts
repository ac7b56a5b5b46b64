// Serves the agents that register without a digest. The table's rows are assembled only while there is such an agent.
import type { AgentLink } from "../../api/index.ts";
import type { Entry } from "../../contract/network-table/frames.ts";
import { RowAssembler } from "../../contract/network-table/rows.ts";
import { RowPublisher } from "./row-publisher.ts";

export class OlderAgents {
  readonly #subscribers: ReadonlySet<AgentLink>;
  readonly #links = new Set<AgentLink>();
  #rows: { readonly assembler: RowAssembler; readonly publisher: RowPublisher } | null = null;

  constructor(subscribers: ReadonlySet<AgentLink>) {
    this.#subscribers = subscribers;
  }

  /** Whether an agent waits for the next call of `publish`. */
  isWaiting(): boolean {
    return this.#rows === null && this.#links.size > 0;
  }

  subscribe(link: AgentLink): void {
    this.#links.add(link);
    this.#rows?.publisher.sendSnapshot(link);
  }

  /** @param table includes the changes, and must not change during the call */
  async publish(changes: readonly Entry[], table: Iterable<Entry>): Promise<void> {
    for (const link of this.#links) if (!this.#subscribers.has(link)) this.#links.delete(link);
    if (this.#links.size === 0) this.stop();
    else if (this.#rows !== null) await this.#rows.publisher.publish(this.#rows.assembler.apply(changes));
    else {
      const [assembler, publisher] = [new RowAssembler(), new RowPublisher(this.#subscribers)];
      await publisher.publish(assembler.apply(table));
      this.#rows = { assembler, publisher };
      for (const link of this.#links) publisher.sendSnapshot(link);
    }
  }

  stop(): void {
    this.#links.clear();
    this.#rows?.publisher.stop();
    this.#rows = null;
  }
}
