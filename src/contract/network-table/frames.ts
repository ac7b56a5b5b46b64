// The frames that keep an agent's copy of the cluster network's table equal to the leader's. An agent
// receives none while its table is the leader's.
import { TABLE_KEY_CHARACTERS_MAX } from "../limits.ts";
import { WATCHED_TOPICS_MAX } from "./limits.ts";

/** See rows.ts for the keys and values. A null value removes the key. */
export type Entry = readonly [key: string, value: unknown];

/** The hashes below a node of the hash tree: of its children by number, or for a leaf, of its entries by key. */
export type ChildHashes = readonly (readonly [name: string, hash: string])[];

export type TableStep =
  /**
   * Starts a transfer, and discards an incomplete one. Until `end`, the agent collects the entries, keeps using its
   * table and confirms no barrier. The entries of a snapshot replace the table.
   */
  | { readonly step: "begin"; readonly isSnapshot: boolean }
  /** See `packEntries`. Outside a transfer, they take effect at once, and result in the table with `digest`. */
  | { readonly step: "entries"; readonly entries: Uint8Array; readonly digest?: string }
  /** The transfer takes effect if its result has this digest. */
  | { readonly step: "end"; readonly digest: string }
  /** Asks for a `network-hashes` frame about the agent's table, which has this digest. */
  | { readonly step: "query"; readonly digest: string; readonly nodes: readonly number[] }
  /** The response to `network-watch`. It follows the changes that the agent had not been sent. */
  | { readonly step: "watched" };

export type NetworkTableFrame = { readonly kind: "network-table" } & TableStep;

export interface NetworkHashesFrame {
  readonly kind: "network-hashes";
  /** Both as in the query. */
  readonly digest: string;
  readonly nodes: readonly number[];
  /** For each node. */
  readonly hashes: readonly ChildHashes[];
}

/**
 * Replaces the topics whose changes the agent gets at once: virtual addresses, such as `198.18.0.7`, and names of networks.
 * With null, as at the start of a connection, it gets all changes at once. An agent that sends topics quarantines its freed
 * addresses, and follows `VirtualAddress.stable`. It sends no second frame before the response.
 */
export interface NetworkWatchFrame {
  readonly kind: "network-watch";
  readonly topics: readonly string[] | null;
}

/** After `network-snapshot-wanted`, the agent ignores all steps until a snapshot begins. */
export type TableResponse =
  NetworkHashesFrame | NetworkWatchFrame | { readonly kind: "network-snapshot-wanted" };

export function isTableText(value: unknown): value is string {
  return typeof value === "string" && value.length <= TABLE_KEY_CHARACTERS_MAX;
}

export function isWatchFrame({ topics }: { readonly [field: string]: unknown }): boolean {
  return (
    topics === null ||
    (Array.isArray(topics) && topics.length <= WATCHED_TOPICS_MAX && topics.every(isTableText))
  );
}

export function isHashesFrame({ digest, nodes, hashes }: { readonly [field: string]: unknown }): boolean {
  const isListOf = (value: unknown, isItem: (item: unknown) => boolean) =>
    Array.isArray(value) && value.every(isItem);
  const isPair = (value: unknown) => Array.isArray(value) && value.length === 2 && value.every(isTableText);
  return (
    isTableText(digest) &&
    isListOf(nodes, Number.isSafeInteger) &&
    isListOf(hashes, (each) => isListOf(each, isPair))
  );
}
