// An image that a namespace pulls with its own credentials gets a private name in containerd, so that other namespaces
// do not find it in the cache.

const PREFIX = /^tepui\.namespace\/[^/]+\//;

export function privateName(namespace: string, name: string): string {
  return `tepui.namespace/${namespace}/${name}`;
}

export function publicName(name: string): string {
  return name.replace(PREFIX, "");
}
