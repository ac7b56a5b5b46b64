// Creates a client for agents that gets its tickets from the leading master.
import { resolvePlatform } from "../default-platform.ts";
import { FrameworkError } from "../errors.ts";
import { type Identity, identityHeaders, identityTrust } from "../identity.ts";
import { STORE_TIMEOUT_MS } from "../limits.ts";
import type { Platform } from "../platform.ts";
import { LeaderClient } from "../transport/leader-client.ts";
import { parseMasters } from "../transport/master-addresses.ts";
import { AgentClient } from "./client.ts";
import { cacheTickets, TICKETS_PATH } from "./tickets.ts";

export interface AgentClientOptions extends Identity {
  readonly masters: string | readonly string[];
  /** Used only for requests to the masters. */
  readonly platform?: Partial<Platform>;
}

export function connectToAgents(options: AgentClientOptions): AgentClient {
  const platform = resolvePlatform(options.platform);
  const [trust, headers] = [identityTrust(options), identityHeaders(options)];
  const masters = parseMasters(options.masters);
  const transport = platform.connect(trust);
  const leader = new LeaderClient({ masters, headers, transport, platform, timeoutMs: STORE_TIMEOUT_MS });
  async function request(body: object): Promise<string | null> {
    const post = { method: "POST", path: TICKETS_PATH, body: JSON.stringify(body) } as const;
    const { status, text } = await leader.requestText({ ...post, mayBeMissing: true });
    if (status === 200) return text;
    if (status === 404) return null;
    throw new FrameworkError("refused", text, status);
  }
  const monotonicMs = (): number => platform.clock.monotonicMs();
  return new AgentClient(trust, cacheTickets({ own: () => headers, request, monotonicMs }));
}
