// Follows the network's table for an emulated agent. The agent keeps only the digest, and all agents share the entries,
// which they need only to respond to a new leader's query. Emulated containers open no connections, so each agent acts as if
// its containers used one service in USED_ONE_IN.

import type { TableResponse, TableStep } from "../../src/contract/network-table/frames.ts";
import { EMPTY_DIGEST, HashTree } from "../../src/contract/network-table/hash-tree.ts";
import { WATCHED_TOPICS_MAX, WATCHING_AGENTS_MIN } from "../../src/contract/network-table/limits.ts";
import { unpackEntries } from "../../src/contract/network-table/packing.ts";
import { assertDefined } from "../../src/kernel/assert.ts";

const USED_ONE_IN = 20;

interface Version {
  readonly parent: string;
  readonly entries: Uint8Array[];
}

type Send = (frame: TableResponse) => void;

export class TableVersions {
  /** Both include whatever any version has had. */
  readonly peers = new Set<string>();
  readonly virtualAddresses = new Set<string>();
  readonly #byDigest = new Map<string, Version>();
  #tree = new HashTree();
  followers = 0;

  add(digest: string, version: Version): void {
    if (this.#byDigest.has(digest)) return;
    this.#byDigest.set(digest, version);
    for (const [key, value] of version.entries.flatMap(unpackEntries)) {
      if (key.startsWith("peer ")) this.peers.add(key);
      else if (key.startsWith("vip ") && value !== null)
        this.virtualAddresses.add((value as { address: string }).address);
    }
  }

  /** Fast for a descendant of the table that was requested last. */
  treeAt(digest: string): HashTree {
    const path: Version[] = [];
    let at = digest;
    while (at !== this.#tree.digest() && at !== EMPTY_DIGEST) {
      const version = assertDefined(this.#byDigest.get(at), "a table that an agent had");
      path.push(version);
      at = version.parent;
    }
    if (at === EMPTY_DIGEST) this.#tree = new HashTree();
    for (const { entries } of path.reverse())
      for (const entry of entries.flatMap(unpackEntries)) this.#tree.set(entry);
    return this.#tree;
  }
}

export class TableFollower {
  digest = EMPTY_DIGEST;
  readonly #versions: TableVersions;
  readonly #number: number;
  #transfer: Version | null = null;
  #takesWatches = false;
  #awaitsWatch = false;
  /** How many topics this connection watches; null before the first request. */
  #topicCount: number | null = null;

  constructor(versions: TableVersions) {
    this.#versions = versions;
    this.#number = versions.followers++;
  }

  onConnected(): void {
    this.#transfer = null;
    this.#takesWatches = false;
    this.#awaitsWatch = false;
    this.#topicCount = null;
  }

  /** Call when the leader has shown that it accepts watches. */
  startWatching(send: Send): void {
    this.#takesWatches = true;
    this.#watch(send);
  }

  receive(frame: TableStep, respond: Send): void {
    if (frame.step === "watched") this.#awaitsWatch = false;
    else if (frame.step === "query") {
      const { digest, nodes } = frame;
      const tree = this.#versions.treeAt(digest);
      respond({ kind: "network-hashes", digest, nodes, hashes: nodes.map((node) => tree.childHashes(node)) });
    } else if (frame.step === "begin")
      this.#transfer = { parent: frame.isSnapshot ? EMPTY_DIGEST : this.digest, entries: [] };
    else if (frame.step === "end")
      this.#reach(frame.digest, assertDefined(this.#transfer ?? undefined, "a transfer"));
    else if (this.#transfer !== null) this.#transfer.entries.push(frame.entries);
    else
      this.#reach(assertDefined(frame.digest, "a digest"), { parent: this.digest, entries: [frame.entries] });
    if (this.#transfer === null) this.#watch(respond);
  }

  #watch(send: Send): void {
    const { peers, virtualAddresses } = this.#versions;
    const offset = this.#number % USED_ONE_IN;
    const count = Math.min(Math.ceil((virtualAddresses.size - offset) / USED_ONE_IN), WATCHED_TOPICS_MAX);
    if (
      !this.#takesWatches ||
      this.#awaitsWatch ||
      peers.size < WATCHING_AGENTS_MIN ||
      count === this.#topicCount
    )
      return;
    this.#awaitsWatch = true;
    this.#topicCount = count;
    const topics = [...virtualAddresses].filter((_, at) => at % USED_ONE_IN === offset).slice(0, count);
    send({ kind: "network-watch", topics });
  }

  #reach(digest: string, version: Version): void {
    this.#versions.add(digest, version);
    this.#transfer = null;
    this.digest = digest;
  }
}
