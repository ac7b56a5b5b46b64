// Connects to a container directly if this host has a route to it, and otherwise through its agent.
import { readFileSync } from "node:fs";
import { endianness, networkInterfaces } from "node:os";
import type { Duplex } from "node:stream";
import { connectToPort } from "../../../http/port-connection.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { type AgentClient, AgentError, openTunnel } from "../../sdk/agent/index.ts";
import type { PlatformClock } from "../../sdk/index.ts";
import type { PortBackend } from "../engine.ts";
import type { PublishedPort } from "../model.ts";
import { ROUTES_CACHE_MS } from "./limits.ts";

export type Dial = (backend: PortBackend, port: PublishedPort) => Promise<Duplex>;

/** The agent that would carry the connection is down or still starting. Its container may well be running. */
export class AgentUnavailable extends Error {}

interface Host {
  readonly addresses: ReadonlySet<string>;
  /** The destinations of the routes to other agents' subnets and to this host's containers on the cluster network. */
  readonly destinations: ReadonlySet<string>;
}

export function createDialer(agents: AgentClient, clock: PlatformClock): Dial {
  let cache: { readonly host: Host; readonly untilMs: number } | undefined;
  return (backend, { containerPort: port, protocol }) => {
    const now = clock.monotonicMs();
    if (cache === undefined || now >= cache.untilMs)
      cache = { host: readHost(), untilMs: now + ROUTES_CACHE_MS };
    return hasRoute(cache.host, backend)
      ? connectToPort(backend.ipAddress, port, protocol)
      : openTunnel(agents, backend.agentAddress, { container: backend.containerId, port, protocol }).catch(
          classify,
        );
  };
}

/** Only the agent's own refusal is final. After a timeout, or without a ticket, the container has received nothing yet. */
function classify(error: unknown): never {
  const isRefusal = error instanceof AgentError && error.status !== 503;
  throw isRefusal ? error : new AgentUnavailable(errorMessage(error));
}

/** The default bridges of all agents may have the same subnet, so a route to it proves nothing. */
function hasRoute({ addresses, destinations }: Host, { agentAddress, ipAddress }: PortBackend): boolean {
  if (ipAddress === "") return false;
  return (
    addresses.has(agentAddress.replace(/:\d+$/, "")) ||
    destinations.has(`veth ${ipAddress}`) ||
    destinations.has(`tepui-vxlan ${ipAddress.replace(/\d+$/, "0")}`)
  );
}

/** If the host cannot be inspected, the tunnel still works. */
function readHost(): Host {
  try {
    const interfaces = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
    const routes = readFileSync("/proc/self/net/route", "utf8").split("\n").map(destinationOf);
    return { addresses: new Set(interfaces.map(({ address }) => address)), destinations: new Set(routes) };
  } catch {
    return { addresses: new Set(), destinations: new Set() };
  }
}

function destinationOf(route: string): string {
  const [device = "", hex = ""] = route.split("\t");
  const bytes = Buffer.from(hex, "hex");
  return `${device.replace(/^veth.*/, "veth")} ${(endianness() === "LE" ? bytes.reverse() : bytes).join(".")}`;
}
