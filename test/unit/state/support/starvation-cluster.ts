// A cluster with optimistic offers that checks for starvation after each allocation cycle, using the simulator's
// checker.
import { hasIdleResources, hasOffer, WaitingList } from "../../../../simulations/checkers/no-starvation.ts";
import type { Command, Settings } from "../../../../src/state/commands.ts";
import type { Policy } from "../../../../src/state/policy.ts";
import { Cluster } from "./cluster.ts";

export class StarvationCheckingCluster extends Cluster {
  readonly afterMs: number;
  /** How often a framework got an offer because it had waited long enough. */
  served = 0;
  readonly #list = new WaitingList();

  constructor(afterMs: number) {
    super();
    this.afterMs = afterMs;
    this.setPolicy({});
  }

  override setPolicy(policy: Partial<Policy>): void {
    super.setPolicy({ ...policy, optimisticAfterMs: this.afterMs });
  }

  override runEntry(command: Command, overrides: Partial<Settings> = {}): ReturnType<Cluster["runEntry"]> {
    if (!(#list in this)) return super.runEntry(command, overrides);
    const waitedLongEnough = this.#list.clients.filter(({ since }) => since + this.afterMs <= this.now);
    const due = waitedLongEnough.filter((client) => hasIdleResources(this.state, client, this.now));
    const result = super.runEntry(command, overrides);
    this.#list.update(this.state, this.now);
    if (command.kind !== "allocate") return result;
    for (const client of due) {
      if (hasOffer(this.state, client)) this.served++;
      else if (hasIdleResources(this.state, client, this.now)) {
        throw new Error(`starved at ${this.now}: ${JSON.stringify(client)}`);
      }
    }
    return result;
  }
}
