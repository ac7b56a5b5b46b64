// An image that a namespace pulls with its own credentials gets a private name in containerd, so that other namespaces
// do not find it in the cache.

const PREFIX = /^tepui\.namespace\/[^/]+\//;
const CLUSTER_PREFIX = "tepui.cluster/";

export function privateName(namespace: string, name: string): string {
  return `tepui.namespace/${namespace}/${name}`;
}

export function publicName(name: string): string {
  return name.replace(PREFIX, "");
}

/** The name of a cluster image. No task can refer to it: the master resolves a task's reference to a digest. */
export function clusterName(digest: string): string {
  return `${CLUSTER_PREFIX}${digest.replace(":", "/")}:held`;
}

export function digestOfClusterName(name: string): string | undefined {
  const [, hex] = /^tepui\.cluster\/sha256\/([0-9a-f]{64}):held$/.exec(name) ?? [];
  return hex === undefined ? undefined : `sha256:${hex}`;
}

export function isReservedName(name: string): boolean {
  return PREFIX.test(name) || name.startsWith(CLUSTER_PREFIX);
}
