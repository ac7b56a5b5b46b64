// Re-encrypts store entries.
import type { Cluster } from "./cluster.ts";

/** @returns whether the cluster accepted a re-encryption */
export function reencryptSecrets(cluster: Cluster): boolean {
  const { stores, eventCount } = cluster.state;
  for (const [storeId, { entries }] of [...stores.all].slice(0, 1))
    for (const { key, version } of [...entries.values()].slice(0, 1))
      cluster.try({ kind: "reencrypt-secret", secret: { storeId, key, version, value: `${eventCount}` } });
  return cluster.state.eventCount > eventCount;
}
