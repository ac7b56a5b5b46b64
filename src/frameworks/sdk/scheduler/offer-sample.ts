// A request for only a few offers.
import type { Demand } from "./demand.ts";

/**
 * Asks for the offers of only a few agents. The role gets all offers after another `revive`, or after a few seconds. Mesos
 * ignores it.
 */
export interface OfferSample {
  /** One of the revived roles. */
  readonly role: string;
  /** How many agents of each zone to offer. Agents with GPUs or a maintenance window are counted separately. */
  readonly agentsPerZone: number;
  /** An agent counts only if it can offer this many CPUs. */
  readonly cpus: number;
  /** The same for memory, in MB. */
  readonly mem: number;
  /** Only these agents count. A list of more than 1,000 asks for all offers. */
  readonly agentIds?: readonly string[];
  /** The waiting tasks. The master then offers the best agents for them, instead of the first ones of each zone. */
  readonly demands?: readonly Demand[];
}
