// Resolves the proxy's upstream servers. Only addresses from the cluster's own state are used.

import type { FrameworkInfo } from "../../contract/types.ts";
import type { Trust } from "../../http/client.ts";
import { formatAddress } from "../../kernel/address.ts";
import { agentName } from "../../kernel/agents/name.ts";
import { SERVICES_FRAMEWORK, SETUP_PRINCIPAL } from "../../kernel/built-in/frameworks.ts";
import { type AgentId, asId } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { ClusterState } from "../../state/model.ts";
import type { BaseContext } from "../base-context.ts";
import { type Reply, text } from "../http/reply.ts";
import type { UpstreamKind } from "./allowlist.ts";
import type { Failover } from "./failover.ts";
import type { Upstream } from "./relay.ts";

export interface UpstreamContext extends Pick<BaseContext, "master" | "memberApiAddress" | "clock"> {
  /** The TLS settings for upstream requests, or null for plain HTTP. */
  trust(): Trust | null;
}

/**
 * @param id the id of the agent or master
 * @param isAuthenticated whether the client is authenticated
 */
export function resolveUpstream(
  context: UpstreamContext,
  upstreamKind: UpstreamKind,
  id: string,
  isAuthenticated = false,
): Result<Upstream, Reply> {
  const trust = context.trust();
  switch (upstreamKind) {
    case "leader": {
      const { leader } = context.master.status();
      const address = leader === null ? null : context.memberApiAddress(leader);
      return address === null
        ? err(text(503, "No leader elected"))
        : ok({ name: "the leader", address, trust });
    }
    case "masters": {
      const member = context.master.members().find((each) => encodeURIComponent(each.id) === id);
      return member === undefined || member.apiAddress === ""
        ? err(text(404, `No master '${id}' with a known address is a member of the cluster`))
        : ok({ name: `master ${member.id}`, address: member.apiAddress, trust });
    }
    case "agents": {
      const agent = context.master.state().agents.get(asId<AgentId>(id));
      if (agent === undefined)
        return err(text(404, `Agent '${id}' has left the cluster, so its files are no longer available`));
      const { ip, hostname, port } = agent.spec;
      const address = formatAddress({ host: ip ?? hostname, port });
      return ok({ name: `the agent on ${agentName(agent.spec)}`, address, trust });
    }
    case "services": {
      const url = servicesUrl(context.master.state(), isAuthenticated);
      if (url === null) return err(text(404, isAuthenticated ? NO_TRUSTED_SERVICES : NO_SERVICES));
      return ok({
        name: "the services framework",
        address: url.host,
        trust: url.protocol === "https:" ? (trust ?? {}) : null,
      });
    }
  }
}

export function toLeader(context: UpstreamContext): Failover {
  return { clock: context.clock, locate: () => resolveUpstream(context, "leader", "") };
}

const NO_SERVICES = "No services run in this cluster; start them with tepui services";
const NO_TRUSTED_SERVICES = `No services run in this cluster as the principal '${SETUP_PRINCIPAL}', and credentials are not forwarded to other frameworks`;

/**
 * Returns the `webui_url` that the services subscribed with, preferring a connected framework. On a secured cluster the
 * principal must match too: any framework could claim the name and would then receive users' credentials.
 */
function servicesUrl({ frameworks }: ClusterState, isAuthenticated: boolean): URL | null {
  const all = [...frameworks.values()].filter(
    ({ spec }) =>
      spec.name === SERVICES_FRAMEWORK && (!isAuthenticated || spec.principal === SETUP_PRINCIPAL),
  );
  const found = all.find(({ connection }) => connection.kind === "connected") ?? all[0];
  const { webui_url: url = "" } = (found?.spec.wire ?? {}) as Partial<FrameworkInfo>;
  return /^https?:/.test(url) && URL.canParse(url) ? new URL(url) : null;
}
