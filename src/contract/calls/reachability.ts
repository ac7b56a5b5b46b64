// The response of masters and agents that have tested their connections.

export interface ProbeResult {
  /** `host:port` */
  readonly address: string;
  /** An error code such as ECONNREFUSED or ETIMEDOUT, or null if the connection succeeded. */
  readonly error: string | null;
}

export interface ReachabilityReport {
  readonly probes: readonly ProbeResult[];
}
