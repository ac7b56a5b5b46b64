// Chooses the master whose web UI address `tepui up` prints.

/**
 * Ports above 1023 that browsers block (Fetch standard, "port blocking"). The second master's default port is among
 * them.
 */
export const BLOCKED_PORTS: readonly number[] = [
  1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061, 6000, 6566, 6665, 6666, 6667, 6668, 6669, 6679, 6697,
  10080,
];

/** Prefers a follower, because the example job kills the leader. @param masters `host:port` of each */
export function webUiUrl(masters: readonly string[], leader: string): string {
  const allowed = masters.filter((api) => !BLOCKED_PORTS.some((port) => api.endsWith(`:${port}`)));
  return `http://${allowed.find((api) => api !== leader) ?? allowed[0] ?? leader}/ui/`;
}
