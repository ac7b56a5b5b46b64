// Staggers the agents' reconnection after a failover. If all agents of a large cluster dialed at once, they would flood
// the masters with attempts during the election, and frameworks would then wait behind their registrations.
import {
  AGENT_RECONNECT_DELAY_MS_MIN,
  AGENT_RECONNECTS_PER_SECOND,
  AGENTS_RECONNECTING_FIRST,
} from "../limits.ts";

/** Assigns positions round-robin, so that the delays stay evenly spread while agents come and go. */
export class ReconnectDelays {
  #position = 0;

  /**
   * Returns the delay for an agent that has just registered, in milliseconds.
   * @param agents the size of the cluster, including this agent
   */
  next(agents: number): number {
    if (this.#position >= agents) this.#position = 0;
    const ahead = this.#position++ - AGENTS_RECONNECTING_FIRST;
    return ahead < 0
      ? 0
      : AGENT_RECONNECT_DELAY_MS_MIN + Math.floor((ahead * 1_000) / AGENT_RECONNECTS_PER_SECOND);
  }
}
