// The ports on which simulated masters listen, and the address that simulated agents advertise.

/** The API address, to which agents connect. */
export const AGENT_PORT = 5050;
export const RAFT_PORT = 5070;

export const AGENT_IP = "127.0.0.1";
/** A closed port, so that a real request to a simulated agent cannot reach a real agent on this host. */
export const CLOSED_PORT = 1;

/** Where a master takes the requests for its API address. Agents send their frames to that address itself. */
export function httpAddressOf(apiAddress: string): string {
  return `${apiAddress}/http`;
}

/** Together they stand for port 5050 of a real master. */
export function apiAddressesOf(host: string): readonly string[] {
  return [`${host}:${AGENT_PORT}`, httpAddressOf(`${host}:${AGENT_PORT}`)];
}
