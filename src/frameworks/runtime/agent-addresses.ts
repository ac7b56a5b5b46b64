// An agent keeps its id and tasks when its address changes. Only offers tell a framework, and an idle framework gets none,
// so a framework that connects to its tasks' agents polls the masters.
import { type Address, parseAddress } from "../../kernel/address.ts";
import type { Clock } from "../../kernel/ports.ts";
import { AGENT_ADDRESSES_POLL_MS_MIN, AGENT_ADDRESSES_POLL_MS_PER_AGENT } from "./limits.ts";
import type { ListedAgent } from "./master-queries.ts";

/** The address of each agent's API, by agent id. */
type AgentAddresses = ReadonlyMap<string, Address>;

export interface AgentAddressOptions {
  readonly clock: Clock;
  /** Whether the framework has anything on an agent. */
  isNeeded(): boolean;
  fetchAgents(): Promise<readonly ListedAgent[]>;
  update(addresses: AgentAddresses, agents: readonly ListedAgent[]): Promise<unknown>;
}

/** @returns a function that stops the polling */
export function followAgentAddresses({
  clock,
  isNeeded,
  fetchAgents,
  update,
}: AgentAddressOptions): () => void {
  let isStopped = false;
  let timer = clock.after(AGENT_ADDRESSES_POLL_MS_MIN, poll);
  async function poll(): Promise<void> {
    const agents = isNeeded() ? await fetchAgents().catch(() => []) : [];
    if (isStopped) return;
    const delayMs = Math.max(AGENT_ADDRESSES_POLL_MS_MIN, AGENT_ADDRESSES_POLL_MS_PER_AGENT * agents.length);
    timer = clock.after(delayMs, poll);
    const addresses = agents.flatMap(({ id, pid }) => {
      const address = parseAddress(pid.slice(pid.indexOf("@") + 1), null);
      return address.ok ? [[id, address.value] as const] : [];
    });
    // A failed write ends the term.
    if (addresses.length > 0) await update(new Map(addresses), agents).catch(() => undefined);
  }
  return () => {
    isStopped = true;
    timer.cancel();
  };
}
