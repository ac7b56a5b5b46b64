// Follows what the nodes report about their networks, for the Service `kube-dns` and for the warning about NetworkPolicies.
import type { Clock, Logger } from "../../../kernel/ports.ts";
import type { KubernetesClient } from "../client/client.ts";
import { Informer } from "../client/informer.ts";
import type { Node } from "../client/types.ts";
import type { ExecutorStatus } from "../core/status.ts";
import { type ClusterSpec, nodeNameOf } from "../model.ts";
import { DnsService } from "./dns-service.ts";
import { EnforcementWarning } from "./policy/enforcement-warning.ts";

export interface NodeNetworksOptions {
  readonly spec: Pick<ClusterSpec, "name" | "serviceRange">;
  readonly client: KubernetesClient;
  readonly clock: Clock;
  readonly logger: Logger;
  nodes(): readonly ExecutorStatus[];
}

export interface NodeNetworks {
  /** Null if all nodes enforce NetworkPolicies. */
  warning(): string | null;
  stop(): void;
}

export function followNodeNetworks({ spec, nodes: executors, ...ports }: NodeNetworksOptions): NodeNetworks {
  const dns = new DnsService({ ...ports, serviceRange: spec.serviceRange });
  let isListed = false;
  const informer = new Informer<Node>(ports.client, "/api/v1/nodes", {
    changed: (node) => dns.nodeChanged(node),
    deleted: (node) => dns.nodeDeleted(node),
    synced() {
      isListed = true;
    },
  });
  function nodes(): readonly Node[] | undefined {
    const started = executors().filter(({ state }) => state !== "starting");
    const running = new Set(started.map(({ hostname }) => nodeNameOf(hostname)));
    return isListed
      ? [...informer.items.values()].filter(({ metadata }) => running.has(metadata.name))
      : undefined;
  }
  const warning = new EnforcementWarning({ ...ports, cluster: spec.name, nodes });
  return {
    warning: () => warning.message,
    stop() {
      for (const part of [informer, dns, warning]) part.stop();
    },
  };
}
