// Detects two agents with the same id: a work directory was copied, or an agent restarted before its old connection
// closed. The master pings the old connection, and the new agent must retry until the result is known.
import type { Millis } from "../../kernel/ids.ts";
import { AGENT_RIVAL_MS_MAX } from "../limits.ts";

/** Counts the pings and pongs of one connection. Pongs arrive in the order of their pings. */
export class Answers {
  private pings = 0;
  private pongs = 0;
  private question: { readonly ping: number; readonly at: Millis } | null = null;

  pinged(): void {
    this.pings += 1;
  }

  ponged(): void {
    this.pongs += 1;
  }

  /**
   * Reports whether the agent is alive (`there`), has a probe pending (`asked`) or missed the probe's timeout (`gone`).
   * @param ping sends a ping
   */
  look(now: Millis, ping: () => void): "there" | "asked" | "gone" {
    const { question } = this;
    if (question === null) {
      ping();
      this.question = { ping: this.pings, at: now };
      return "asked";
    }
    const isLate = now - question.at >= AGENT_RIVAL_MS_MAX;
    if (this.pongs < question.ping) return isLate ? "gone" : "asked";
    this.question = null;
    // An old pong does not prove that the agent is still alive.
    return isLate ? this.look(now, ping) : "there";
  }
}
