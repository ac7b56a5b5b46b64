// Finds the agents that run on the client's machine, where its paths mean the same as for the client.
import { stat } from "node:fs/promises";
import { hostname, networkInterfaces } from "node:os";
import { sourceAddressFor } from "../../../http/outgoing/source-address.ts";
import { ipVersionOf } from "../../../kernel/address.ts";
import type { AgentSummary } from "../engine.ts";

/** The addresses and names of the machine that serves the API. */
export function ownHosts(): readonly string[] {
  const interfaces = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  return [...interfaces.map(({ address }) => address), hostname(), "localhost"];
}

function isLoopback(host: string): boolean {
  return host === "::1" || host === "localhost" || host.startsWith("127.");
}

function withoutIpv6Prefix(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, "");
}

function hostOf({ address }: AgentSummary): string {
  return address.replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1");
}

/** @param address the client's; null on the Unix socket */
export function agentsOfClient(
  agents: readonly AgentSummary[],
  address: string | null,
  own: readonly string[],
): readonly AgentSummary[] {
  const isOwn = (host: string) => isLoopback(host) || own.includes(host);
  const client = withoutIpv6Prefix(address ?? "localhost");
  return agents.filter((agent) => (isOwn(client) ? isOwn(hostOf(agent)) : hostOf(agent) === client));
}

/** An address at which containers on any agent reach the machine that serves the API, if it has one. */
export async function hostGatewayOf(
  agents: readonly AgentSummary[],
  own: readonly string[],
): Promise<string | undefined> {
  const isUsable = (host: string) => ipVersionOf(host) === 4 && !isLoopback(host);
  return (
    agentsOfClient(agents, null, own).map(hostOf).find(isUsable) ??
    (await sourceAddressFor(agents.map(hostOf).filter(isUsable).slice(0, 1))) ??
    own.find(isUsable)
  );
}

/** False if this process may not look, since the agent may have more permissions. */
export function isMissing(path: string): Promise<boolean> {
  return stat(path).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === "ENOENT",
  );
}
