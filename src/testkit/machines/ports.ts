// The ports on which simulated masters listen.

/** The API address, to which agents connect. */
export const AGENT_PORT = 5050;
/** For frameworks that send frames directly. */
export const FRAMEWORK_PORT = 5060;
/** For frameworks built with the SDK. */
export const SDK_PORT = 5061;
export const STORE_PORT = 5062;
export const RAFT_PORT = 5070;

/** Together they stand for port 5050 of a real master. */
export function apiAddressesOf(host: string): readonly string[] {
  return [AGENT_PORT, FRAMEWORK_PORT, SDK_PORT, STORE_PORT].map((port) => `${host}:${port}`);
}
