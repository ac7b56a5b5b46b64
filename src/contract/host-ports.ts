// The host ports that agents offer.
import { portsResourceText, WEB_PORTS } from "../placement/resources/ports.ts";

/** What an agent offers unless `--resources` says otherwise. */
export const DEFAULT_AGENT_PORTS = { begin: 31_000, end: 32_000 } as const;

export function isDefaultAgentPort(port: number): boolean {
  return port >= DEFAULT_AGENT_PORTS.begin && port <= DEFAULT_AGENT_PORTS.end;
}

/** The ports of the agents that `tepui setup` and `tepui join` configure, as a value of `--resources`. */
export const INSTALLED_AGENT_PORTS = portsResourceText(WEB_PORTS);
