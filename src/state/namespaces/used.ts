// A namespace's use of the limits that the cluster state accounts for.

import type { NamespaceUsage } from "../../access/maxima.ts";
import type { Millis } from "../../kernel/ids.ts";
import { namespaceOwner } from "../../kernel/namespaced-names.ts";
import { kubernetesClustersOf } from "../built-in/objects.ts";
import { isBuiltInFramework } from "../built-in/principal.ts";
import { publishedPortsOf } from "../claims/conflicts.ts";
import { isExpired } from "../evolve/tokens.ts";
import { imagesOf } from "../images/catalog.ts";
import { imagesMb } from "../images/size.ts";
import type { AccessToken, ClusterState, FrameworkSpec } from "../model.ts";
import { volumesMbOf } from "../named-volumes/namespaces.ts";
import { NOTHING_HELD, topLevelRole } from "./held.ts";
import { revocableUsedBy } from "./revocable.ts";
import { shareUsedBy } from "./share.ts";
import { CHARACTERS_PER_MB, storeUsedBy } from "./store-usage.ts";

export function usageOf(state: ClusterState, namespace: string): NamespaceUsage {
  const { tasks, hostPorts } = state.held.get(namespace) ?? NOTHING_HELD;
  return {
    share: shareUsedBy(state, namespace, volumesMbOf(state, namespace)),
    publishedPorts: publishedPortsOf(state, namespace).size,
    store: Math.ceil((storeUsedBy(state, namespace) / CHARACTERS_PER_MB) * 100) / 100,
    tasks,
    revocable: revocableUsedBy(state, namespace),
    addresses: addressesUsedBy(state, namespace),
    hostPorts,
    frameworks: frameworksOf(state, namespace),
    kubernetes: kubernetesClustersOf(state, namespace),
    tokens: tokensOf(state, namespace, state.time),
    images: imagesMb(imagesOf(state, namespaceOwner(namespace))),
    backups: state.namespaces.get(namespace)?.backupsMb ?? 0,
  };
}

export function addressesUsedBy({ held, network }: ClusterState, namespace: string): number {
  return (held.get(namespace)?.addresses ?? 0) + (network.countsByGroup.get(namespace) ?? 0);
}

/** Omits the built-in frameworks, which take the role of every namespace that has work for them. It scans the frameworks. */
export function frameworksOf(state: ClusterState, namespace: string): number {
  const inside = [...state.frameworks.values()].filter(({ spec }) => hasRoleIn(spec, namespace));
  return inside.filter(({ spec }) => !isBuiltInFramework(state, spec)).length;
}

export function hasRoleIn({ roles }: FrameworkSpec, namespace: string): boolean {
  return roles.some((role) => topLevelRole(role) === namespace);
}

export function tokensOf({ tokens }: ClusterState, namespace: string, now: Millis): number {
  const isCounted = (token: AccessToken) => namespaceOfToken(token) === namespace && !isExpired(token, now);
  return [...tokens.values()].filter(isCounted).length;
}

/** Undefined for the tickets and sessions of a token, which members need even at the limit. */
export function namespaceOfToken({ claims }: Pick<AccessToken, "claims">): string | undefined {
  return claims?.parentTokenId === undefined ? claims?.tokenNamespace : undefined;
}
