// Converts between Docker's volume names, which are relative to a namespace, and those of the masters.

export function clusterVolumeName(namespace: string, name: string): string {
  return namespace === "" ? name : `${namespace}/${name}`;
}

export function dockerVolumeName(namespace: string, clusterName: string): string {
  return namespace === "" ? clusterName : clusterName.slice(namespace.length + 1);
}
