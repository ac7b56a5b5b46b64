// The context in which an inventory is adopted.
import type { Context, RegisterAgent } from "../commands.ts";
import type { Agent, ClusterState } from "../model.ts";
import type { Inventory } from "./inventory.ts";

/** The agent is disconnected and has no offers, so the events send nothing to it. */
export interface Adoption {
  readonly state: ClusterState;
  readonly agent: Agent;
  readonly command: RegisterAgent;
  readonly inventory: Inventory;
  readonly context: Context;
}
