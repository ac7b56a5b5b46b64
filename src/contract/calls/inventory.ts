// What agents hold for one framework. After a restore, a framework compares it with its store.

/** Agents in one request. */
export const INVENTORY_AGENTS_MAX = 100_000;

export interface InventoryRequest {
  readonly frameworkId?: string;
  /** Without an id: selects the client's disconnected framework of this name that has tasks. */
  readonly name?: string;
  /** The agents to describe. Unreachable ones are skipped. */
  readonly agents?: readonly string[];
  /** Tasks that the masters have known since this time or longer are not described. Unix milliseconds. */
  readonly since?: number;
}

export interface Inventory {
  /** Null if there is no such framework. */
  readonly frameworkId: string | null;
  /** The connection of every agent, by id. */
  readonly connections: Readonly<Record<string, "connected" | "disconnected" | "unreachable">>;
  /** The agents from which the masters may still adopt tasks or volumes, for example after the agent's upgrade. */
  readonly incomplete: readonly string[];
  /** The tasks that are neither terminal nor unreachable. Empty if no agent is described. */
  readonly liveTasks: readonly string[];
  readonly agents: readonly AgentInventory[];
}

/** Messages are in protobuf and base64. */
export interface AgentInventory {
  /** An Offer that describes the agent. Its resources are the persistent volumes of the framework's principal. */
  readonly offer: string;
  readonly tasks: readonly {
    /** A TaskInfo without secret values. */
    readonly info: string;
    /** An ExecutorInfo. */
    readonly executor?: string;
    readonly role: string;
    readonly launchedAt: number;
  }[];
  /** Tasks that have succeeded, and whose last update the framework has not acknowledged. */
  readonly finished?: AgentInventory["tasks"];
}
