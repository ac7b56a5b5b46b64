// Counters for monitoring, since the start of the agent process.
export interface Traffic {
  /** Invalid: the task was already terminal, or its queue was full. */
  readonly statusUpdates: Judged;
  /** Framework messages in both directions. Invalid: the executor was not connected. */
  readonly messages: Judged;
  /** Containers that failed to launch. */
  launchFailures: number;
}

interface Judged {
  valid: number;
  invalid: number;
}

export function noTraffic(): Traffic {
  return {
    statusUpdates: { valid: 0, invalid: 0 },
    messages: { valid: 0, invalid: 0 },
    launchFailures: 0,
  };
}
