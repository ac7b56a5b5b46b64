// Connects to a container's port or Docker socket through its agent.
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import {
  type PortProtocol,
  SOCKET_ACCEPT_WAIT_MS,
  SOCKET_PROTOCOL,
  TUNNEL_PATH,
} from "../../../http/port-connection.ts";
import { DIAL_TIMEOUT_MS } from "../../../http/tcp-proxy.ts";
import { type AgentClient, AgentError, type AgentRequest, responseTo } from "./client.ts";

export interface TunnelTarget {
  /** The agent's id of a running container that has its own network. */
  readonly container: string;
  readonly port: number;
  readonly protocol: PortProtocol;
}

/** Returns a stream like that of `connectToPort`. @throws AgentError, or Error if the agent is unreachable */
export async function openTunnel(client: AgentClient, agent: string, target: TunnelTarget): Promise<Duplex> {
  return await upgrade(client, agent, { query: { ...target }, timeoutMs: 2 * DIAL_TIMEOUT_MS });
}

/**
 * Returns the next connection to the socket of a container with the Docker parameter `docker-socket`, or null if the
 * container made none for a while. @throws as `openTunnel` does
 */
export async function acceptSocketClient(
  client: AgentClient,
  agent: string,
  container: string,
  signal: AbortSignal,
): Promise<Socket | null> {
  const request = {
    query: { container, protocol: SOCKET_PROTOCOL },
    timeoutMs: 2 * SOCKET_ACCEPT_WAIT_MS,
    signal,
  };
  return await upgrade(client, agent, request).catch((error: unknown) => {
    if (error instanceof AgentError && error.status === 408) return null;
    throw error;
  });
}

async function upgrade(
  client: AgentClient,
  agent: string,
  options: Omit<AgentRequest, "path">,
): Promise<Socket> {
  const headers = { Connection: "Upgrade", Upgrade: "tcp" };
  const request = await client.open(agent, { ...options, path: TUNNEL_PATH, headers });
  return await new Promise((resolve, reject) => {
    request.once("upgrade", (_, socket: Socket, head: Buffer) => {
      socket.allowHalfOpen = true;
      socket.setTimeout(0).on("error", () => socket.destroy());
      if (head.length > 0) socket.unshift(head);
      resolve(socket);
    });
    responseTo(request).then(() => request.destroy(new Error(`agent ${agent} did not upgrade`)), reject);
    request.once("error", reject).end();
  });
}
