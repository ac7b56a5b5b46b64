// Finds the keys in which an unknown table differs from the leader's, by descending the two hash trees where they
// differ. One agent responds for all that have the table. If it lies, their digests do not match, and they get snapshots.
import type { AgentLink } from "../../api/index.ts";
import type { ChildHashes, NetworkHashesFrame } from "../../contract/network-table/frames.ts";
import {
  childrenOf,
  type HashTree,
  isLeaf,
  LEAF_COUNT,
  ROOT,
} from "../../contract/network-table/hash-tree.ts";
import { COMPARED_KEYS_MAX, NODES_PER_QUERY_MAX, QUERY_TIMEOUT_MS } from "./limits.ts";
import { packStep, type Version } from "./versions.ts";

export class Comparison {
  /** The agents that wait for the result. */
  readonly links = new Set<AgentLink>();
  readonly keys = new Set<string>();
  /** The latest version at the start. */
  readonly version: Version;
  readonly #digest: string;
  readonly #tree: HashTree;
  /** The nodes that differ and have not been compared yet. */
  readonly #nodes = [ROOT];
  /** The agents that were sent the current query. */
  readonly #asked = new Set<AgentLink>();
  #askedAt = Number.NEGATIVE_INFINITY;

  constructor(digest: string, tree: HashTree, version: Version) {
    this.#digest = digest;
    this.#tree = tree;
    this.version = version;
  }

  /** Asks one more agent, unless one has been asked recently and is still connected. */
  poll(): void {
    const isRecent = performance.now() - this.#askedAt < QUERY_TIMEOUT_MS;
    if (isRecent && [...this.#asked].some((link) => this.links.has(link))) return;
    const next = [...this.links].find((link) => !this.#asked.has(link));
    if (next !== undefined) this.#ask(next);
  }

  receive(link: AgentLink, { nodes, hashes }: NetworkHashesFrame): "pending" | "done" | "too-different" {
    if (!this.#asked.has(link) || nodes.join() !== this.#queried().join()) return "pending";
    for (const [at, node] of this.#nodes.splice(0, nodes.length).entries())
      this.#compare(node, hashes[at] ?? []);
    if (this.#nodes.length > LEAF_COUNT / 2 || this.keys.size > COMPARED_KEYS_MAX) return "too-different";
    if (this.#nodes.length === 0) return "done";
    this.#asked.clear();
    this.#ask(link);
    return "pending";
  }

  #queried(): readonly number[] {
    return this.#nodes.slice(0, NODES_PER_QUERY_MAX);
  }

  #ask(link: AgentLink): void {
    this.#asked.add(link);
    this.#askedAt = performance.now();
    link.send(packStep({ step: "query", digest: this.#digest, nodes: this.#queried() }));
  }

  #compare(node: number, hashes: ChildHashes): void {
    const [own, other] = [new Map(this.#tree.childHashes(node)), new Map(hashes)];
    const differs = (name: string | number) => own.get(String(name)) !== other.get(String(name));
    if (isLeaf(node)) for (const key of [...own.keys(), ...other.keys()].filter(differs)) this.keys.add(key);
    else for (const child of childrenOf(node).filter(differs)) this.#nodes.push(child);
  }
}
