// Detects two agents with the same id: a work directory was copied, or an agent restarted before its old connection
// closed. The master pings the old connection, and the new agent must retry until the result is known.
import type { Millis } from "../../kernel/ids.ts";
import { AGENT_PROBE_TIMEOUT_MS } from "../limits.ts";

/** Counts the pings and pongs of one connection. Pongs arrive in the order of their pings. */
export class LivenessProbe {
  private pings = 0;
  private pongs = 0;
  private pending: { readonly ping: number; readonly at: Millis } | null = null;

  recordPing(): void {
    this.pings += 1;
  }

  recordPong(): void {
    this.pongs += 1;
  }

  /**
   * Reports whether the agent is alive, has a probe pending, or missed the probe's timeout.
   * @param ping sends a ping
   */
  check(now: Millis, ping: () => void): "alive" | "pending" | "timed-out" {
    const { pending } = this;
    if (pending === null) {
      ping();
      this.pending = { ping: this.pings, at: now };
      return "pending";
    }
    const isLate = now - pending.at >= AGENT_PROBE_TIMEOUT_MS;
    if (this.pongs < pending.ping) return isLate ? "timed-out" : "pending";
    this.pending = null;
    // An old pong does not prove that the agent is still alive.
    return isLate ? this.check(now, ping) : "alive";
  }
}
