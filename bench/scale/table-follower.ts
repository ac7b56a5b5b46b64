// Follows the network's table for an emulated agent. The agent keeps only the digest, and all agents share the entries,
// which they need only to respond to a new leader's query.
import type { NetworkHashesFrame, TableStep } from "../../src/contract/network-table/frames.ts";
import { EMPTY_DIGEST, HashTree } from "../../src/contract/network-table/hash-tree.ts";
import { unpackEntries } from "../../src/contract/network-table/packing.ts";
import { assertDefined } from "../../src/kernel/assert.ts";

interface Version {
  readonly parent: string;
  readonly entries: Uint8Array[];
}

export class TableVersions {
  readonly #byDigest = new Map<string, Version>();
  #tree = new HashTree();

  add(digest: string, version: Version): void {
    if (!this.#byDigest.has(digest)) this.#byDigest.set(digest, version);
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
  #transfer: Version | null = null;

  constructor(versions: TableVersions) {
    this.#versions = versions;
  }

  onConnected(): void {
    this.#transfer = null;
  }

  receive(frame: TableStep, respond: (frame: NetworkHashesFrame) => void): void {
    if (frame.step === "query") {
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
  }

  #reach(digest: string, version: Version): void {
    this.#versions.add(digest, version);
    this.#transfer = null;
    this.digest = digest;
  }
}
