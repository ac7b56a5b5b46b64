// The table that an agent builds from `network-changes` frames, as the contract describes it.
import type {
  FencedTargets,
  Member,
  NetworkChange,
  VirtualAddress,
} from "../../src/contract/cluster-network.ts";

export interface Rows {
  readonly peers: Map<string, string>;
  readonly members: Map<string, Member>;
  readonly addresses: Map<string, VirtualAddress>;
  readonly fences: Map<string, FencedTargets>;
}

export class ReceivedTable {
  /** Null until the first snapshot is complete. */
  current: Rows | null = null;
  #next: Rows | null = null;

  apply(changes: readonly NetworkChange[]): void {
    for (const change of changes) {
      const rows = this.#next ?? this.current;
      if (change.kind === "begin")
        this.#next = { peers: new Map(), members: new Map(), addresses: new Map(), fences: new Map() };
      else if (rows === null) throw new Error("a change arrived before the first snapshot");
      else if (change.kind === "complete") [this.current, this.#next] = [rows, null];
      else if (change.kind === "peer") put(rows.peers, change.subnet, change.address);
      else if (change.kind === "member") put(rows.members, change.address, change.value);
      else if (change.kind === "fence") put(rows.fences, change.id, change.value);
      else put(rows.addresses, change.name, change.value);
    }
  }
}

function put<Value>(map: Map<string, Value>, key: string, value: Value | null): void {
  if (value === null) map.delete(key);
  else map.set(key, value);
}
