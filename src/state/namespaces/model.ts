// What the cluster state keeps about namespaces, apart from their definitions.

export interface Held {
  tasks: number;
  /** On the cluster network, without virtual addresses. */
  addresses: number;
  hostPorts: number;
  /** The rest are in thousandths. */
  cpus: number;
  mem: number;
  disk: number;
  gpus: number;
  /** Not a part of `cpus` and `mem`. */
  revocableCpus: number;
  revocableMem: number;
}

/** Immutable. */
export interface DeletedNamespace {
  readonly name: string;
  /** What it owned at its deletion, as written by `remainKey`. Null if that was more than NAMESPACE_REMAINS_MAX. */
  readonly remains: readonly string[] | null;
}
