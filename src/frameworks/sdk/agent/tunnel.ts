// Connects to a container's port through its agent.
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type PortProtocol, TUNNEL_PATH } from "../../../http/port-connection.ts";
import { DIAL_TIMEOUT_MS } from "../../../http/tcp-proxy.ts";
import { type AgentClient, responseTo } from "./client.ts";

export interface TunnelTarget {
  /** The agent's id of a running container that has its own network. */
  readonly container: string;
  readonly port: number;
  readonly protocol: PortProtocol;
}

/** Returns a stream like that of `connectToPort`. @throws AgentError, or Error if the agent is unreachable */
export async function openTunnel(client: AgentClient, agent: string, target: TunnelTarget): Promise<Duplex> {
  const request = await client.open(agent, {
    path: TUNNEL_PATH,
    query: { ...target },
    headers: { Connection: "Upgrade", Upgrade: "tcp" },
    timeoutMs: 2 * DIAL_TIMEOUT_MS,
  });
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
