// Reads the objects that an API server had before a restore. Its watch cache keeps them for as long as it cannot reach etcd.
import type { KubernetesClient } from "../client/client.ts";
import type { Manifest } from "../client/types.ts";
import { KINDS } from "./objects.ts";

export interface Cache {
  /** The highest revision that the API server has seen. */
  readonly revision: number;
  readonly objects: readonly Manifest[];
}

interface List {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly Pick<Manifest, "metadata">[];
}

export async function readCache(
  client: Pick<KubernetesClient, "request">,
  signal: AbortSignal,
): Promise<Cache> {
  const lists = await Promise.all(
    KINDS.map(async ({ apiVersion, kind, resource }) => {
      // With version 0, the API server does not ask etcd whether its cache is up to date.
      const path = `/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}/${resource}?resourceVersion=0`;
      const { metadata, items } = await client.request<List>("GET", path, { signal });
      const objects = items.map((item) => ({ apiVersion, kind, ...item }));
      return { revision: Number(metadata.resourceVersion), objects };
    }),
  );
  return {
    revision: lists.reduce((highest, { revision }) => Math.max(highest, revision), 0),
    objects: lists.flatMap(({ objects }) => objects),
  };
}
