// The ports on which simulated masters listen, and the address that simulated agents advertise.

/** The API address, to which agents connect. */
export const AGENT_PORT = 5050;
/** For frameworks that send frames directly. */
export const FRAMEWORK_PORT = 5060;
/** For frameworks built with the SDK. */
export const SDK_PORT = 5061;
export const STORE_PORT = 5062;
export const RAFT_PORT = 5070;

export const AGENT_IP = "127.0.0.1";
/** A closed port, so that a real request to a simulated agent cannot reach a real agent on this host. */
export const CLOSED_PORT = 1;

/** Together they stand for port 5050 of a real master. */
export function apiAddressesOf(host: string): readonly string[] {
  return [AGENT_PORT, FRAMEWORK_PORT, SDK_PORT, STORE_PORT].map((port) => `${host}:${port}`);
}
