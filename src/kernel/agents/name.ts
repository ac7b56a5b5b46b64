// The name by which people know an agent. Agents that share a host, as those of `tepui up` do, declare names of their
// own. The hostname stays what frameworks connect to, and what constraints and maintenance windows select.
import { formatAddress } from "../address.ts";

export const NAME_ATTRIBUTE = "tepui.name";

interface NamedAgent {
  readonly hostname: string;
  readonly attributes?: Readonly<Record<string, string | number>>;
}

export function agentName(agent: NamedAgent): string;
export function agentName(agent: NamedAgent | undefined): string | undefined;
export function agentName(agent: NamedAgent | undefined): string | undefined {
  return declaredName(agent) ?? agent?.hostname;
}

/** For lists, in which the port tells apart the unnamed agents of one host. */
export function distinctName(agent: NamedAgent & { readonly port: number }): string {
  return declaredName(agent) ?? formatAddress({ host: agent.hostname, port: agent.port });
}

export function declaredName(agent: NamedAgent | undefined): string | undefined {
  return agent?.attributes?.[NAME_ATTRIBUTE]?.toString();
}

/** For attributes in a list, as offers and placements have them. */
export function nameAmong<Text>(
  attributes: readonly { readonly name: string; readonly text?: Text }[] = [],
): Text | undefined {
  return attributes.find(({ name }) => name === NAME_ATTRIBUTE)?.text;
}

/** How a response names an agent. Programs connect to `hostname`, so a name never takes its place. */
export interface AgentNames {
  readonly hostname: string;
  /** Set if the agent has a name other than its hostname. */
  readonly agentName?: string;
}

/** Refers to an agent. Only the id identifies it: agents may share a hostname, and the names may be those of an earlier time. */
export interface AgentRef extends AgentNames {
  readonly agentId: string;
}

/** The same reference in the records of services and jobs, which follow Marathon in calling the hostname `host`. */
export interface HostRef extends Omit<AgentRef, "hostname"> {
  readonly host: string;
}

/** @param hostname for an agent that is gone */
export function agentNames(agent: NamedAgent | undefined, hostname = ""): AgentNames {
  const name = declaredName(agent);
  return { hostname: agent?.hostname ?? hostname, ...(name !== undefined && { agentName: name }) };
}

/** The name for a sentence. */
export function shownName(names: AgentNames | Omit<HostRef, "agentId">): string {
  return names.agentName ?? ("hostname" in names ? names.hostname : names.host);
}

/** The field that records the name of an offer's agent, so that the name outlasts the agent. */
export function offeredName(offer: {
  readonly attributes?: readonly { readonly name: string; readonly text?: { readonly value: string } }[];
}): Pick<AgentNames, "agentName"> {
  const agentName = nameAmong(offer.attributes)?.value;
  return agentName === undefined ? {} : { agentName };
}

/** Whether a user can mean the agent by this text. */
export function isCalled(agent: NamedAgent, text: string): boolean {
  return [agentName(agent), agent.hostname].some((name) => name.toLowerCase() === text.toLowerCase());
}

/** Takes the reference out of a record. */
export function hostRefOf({ agentId, host, agentName }: HostRef): HostRef {
  return { agentId, host, ...(agentName !== undefined && { agentName }) };
}
