// Cluster gauges and counters that every replica updates incrementally with each event, so that reading them is O(1).
// They are not part of the replicated state.

import type { LogIndex } from "../../kernel/ids.ts";
import { isFor } from "../../state/event-kinds/readers.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { AgentCounts } from "./agent-counts.ts";
import { CommandCounts } from "./command-counts.ts";
import { OfferCounts } from "./offer-counts.ts";
import { PreemptionCounts } from "./preemption-counts.ts";
import { TaskCounts } from "./task-counts.ts";

export class ClusterCounts {
  readonly tasks: TaskCounts = new TaskCounts();
  readonly agents: AgentCounts = new AgentCounts();
  readonly offers: OfferCounts = new OfferCounts();
  readonly commands: CommandCounts = new CommandCounts();
  readonly preemptions: PreemptionCounts = new PreemptionCounts();
  /** Entries up to this index predate the process or have already been counted. */
  #counted: LogIndex;

  /** @param lastIndexAtStartup the log's last index when this process opened it */
  constructor(lastIndexAtStartup: LogIndex) {
    this.#counted = lastIndexAtStartup;
  }

  /** Recounts after the state was replaced. */
  reset(state: ClusterState): void {
    this.tasks.reset(state);
    this.agents.reset(state);
    this.offers.reset(state);
    this.commands.reset(state);
  }

  /** Call before applying the event, and call `after` afterwards. */
  before(state: ClusterState, event: Event): void {
    if (!isFor(event, "metrics", true)) return;
    this.tasks.before(state, event);
    this.agents.before(state, event);
    this.offers.before(state, event);
  }

  /** @param index the entry's index, or null if the event has not been proposed yet */
  after(state: ClusterState, event: Event, index: LogIndex | null): void {
    if (!isFor(event, "metrics", true)) return;
    const isNew = index === null || index > this.#counted;
    this.tasks.after(state, event, isNew);
    this.agents.after(state, event, isNew);
    this.offers.after(event, isNew);
    this.commands.after(event);
    if (isNew) this.preemptions.after(state, event);
  }

  /** Call after applying all events of the entry. */
  entryDone(index: LogIndex): void {
    if (index > this.#counted) this.#counted = index;
  }
}
