// Counters for monitoring, since the start of the agent process.
export interface AgentCounters {
  /** Invalid: the task was already terminal, or its queue was full. */
  readonly statusUpdates: ValidityCounts;
  /** Framework messages in both directions. Invalid: the executor was not connected. */
  readonly messages: ValidityCounts;
  /** Containers that failed to launch. */
  launchFailures: number;
  /** Of revocable containers. */
  evictions: number;
}

interface ValidityCounts {
  valid: number;
  invalid: number;
}

export function createCounters(): AgentCounters {
  return {
    statusUpdates: { valid: 0, invalid: 0 },
    messages: { valid: 0, invalid: 0 },
    launchFailures: 0,
    evictions: 0,
  };
}
