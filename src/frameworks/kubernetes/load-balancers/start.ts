// Connects the load balancer controller to the masters.
import { fetchAgents } from "../../runtime/master-queries.ts";
import type { KubernetesClient } from "../client/client.ts";
import type { HostingOptions } from "../hosting/options.ts";
import type { ClusterSpec } from "../model.ts";
import type { PortClaims } from "../network/port-claims.ts";
import { LoadBalancers } from "./controller.ts";

interface Context extends HostingOptions {
  spec(): ClusterSpec;
}

export function startLoadBalancers(
  context: Context,
  client: KubernetesClient,
  claims: PortClaims,
  agentOf: (node: string) => string | undefined,
): LoadBalancers {
  const spec = context.spec();
  return new LoadBalancers({
    ...context,
    client,
    agentOf,
    nodePortRange: spec.nodePortRange,
    claims,
    fetchAgents: () => fetchAgents(context.masters, context.platform),
  });
}
