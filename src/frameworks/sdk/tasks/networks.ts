// The network fields of a task description, and their conversion to NetworkInfos.
import {
  ALIAS_LABEL,
  CLUSTER_NETWORK,
  SCOPE_LABEL,
  SERVICE_LABEL,
} from "../../../contract/cluster-network.ts";
import type { Label, NetworkInfo } from "../../../contract/types.ts";
import { networkInfo, type PublishedPort } from "./ports.ts";

/** The fields of a TaskRequest that concern its networks. */
interface NetworkFields {
  readonly id: string;
  readonly network?: string;
  readonly networks?: readonly string[];
  readonly ports?: readonly PublishedPort[];
  readonly aliases?: readonly string[];
  readonly serviceNames?: readonly string[];
  readonly scope?: string;
}

/** Returns the names of the task's networks. The first carries its published ports; none means the default. */
export function networksOf({
  network,
  networks = [],
  aliases,
  serviceNames,
  scope,
}: NetworkFields): readonly string[] {
  const names = [...new Set([...(network === undefined ? [] : [network]), ...networks])];
  const hasNames = (aliases?.length ?? 0) + (serviceNames?.length ?? 0) > 0 || scope !== undefined;
  return names.length === 0 && hasNames ? [CLUSTER_NETWORK] : names;
}

/** @throws Error if the task has names on a network that does not resolve them */
export function networkInfos(request: NetworkFields, hostPorts: readonly number[]): readonly NetworkInfo[] {
  const { ports, aliases = [], serviceNames = [], scope } = request;
  const [first, ...others] = networksOf(request);
  const aliasLabels = aliases.map((value) => ({ key: ALIAS_LABEL, value }));
  const labels = [
    ...aliasLabels,
    ...serviceNames.map((value) => ({ key: SERVICE_LABEL, value })),
    ...(scope === undefined ? [] : [{ key: SCOPE_LABEL, value: scope }]),
  ];
  if (labels.length > 0 && (first === "host" || first === "bridge" || first === "none"))
    throw new Error(
      `"${request.id}" has aliases, service names or a scope, which the network ${first} does not support`,
    );
  const primary = networkInfo(first, ports, hostPorts);
  return [
    ...(primary === undefined ? [] : [withLabels(primary, labels)]),
    ...others.map((name) => withLabels({ name }, aliasLabels)),
  ];
}

function withLabels(info: NetworkInfo, labels: readonly Label[]): NetworkInfo {
  return labels.length === 0
    ? info
    : { ...info, labels: { labels: [...(info.labels?.labels ?? []), ...labels] } };
}
