// Brings each subscriber from the table that it has to the leader's, and keeps it there. An agent that needs more than
// one frame, or reads slowly, gets a transfer at its own pace. An agent that does not watch a batch's topics stays at an
// older version, and later gets all that it has missed together.
import { setImmediate, setTimeout } from "node:timers/promises";
import type { AgentLink, HeldTable } from "../../api/network/agent-links.ts";
import type { Entry, NetworkHashesFrame } from "../../contract/network-table/frames.ts";
import { EMPTY_DIGEST } from "../../contract/network-table/hash-tree.ts";
import { Comparison } from "./comparison.ts";
import { NETWORK_BATCH_MS, TRANSFER_LAG_MAX, TRANSFER_UNSENT_BYTES_MAX } from "./limits.ts";
import { runInSlices } from "./slices.ts";
import { Patch, packStep, type Version, Versions } from "./versions.ts";

const BEGIN_CHANGES = packStep({ step: "begin", isSnapshot: false });
const BEGIN_SNAPSHOT = packStep({ step: "begin", isSnapshot: true });
const WATCHED = packStep({ step: "watched" });

interface Transfer {
  /** The version to which the frames lead. */
  version: Version;
  frames: Iterator<Uint8Array>;
}

/** A subscriber has a version, or has a transfer, or waits for a comparison. */
export class Publisher {
  readonly #subscribers: ReadonlySet<AgentLink>;
  readonly #onError: (error: unknown) => void;
  readonly #versions = new Versions();
  readonly #held = new Map<AgentLink, Version>();
  readonly #transfers = new Map<AgentLink, Transfer>();
  /** By the digest of the agents' table. */
  readonly #comparisons = new Map<string, Comparison>();
  /** No transfer may end meanwhile, because it could include a part of the next version. */
  #isUpdating = false;
  #hasWithheld = false;
  #isSending = false;
  #isStopped = false;

  constructor(subscribers: ReadonlySet<AgentLink>, onError: (error: unknown) => void) {
    this.#subscribers = subscribers;
    this.#onError = onError;
  }

  get entries(): ReadonlyMap<string, unknown> {
    return this.#versions.tree.entries;
  }

  /** Whether an agent may have an older version, until a batch goes to all agents. */
  get hasWithheld(): boolean {
    return this.#hasWithheld;
  }

  /**
   * Resolves when the subscribers were sent the changes or the start of a transfer. Calls must not overlap.
   * @param entries must be committed
   * @param topics if given, the agents that watch only other topics are sent nothing
   * @returns those that have changed the table
   */
  async publish(entries: readonly Entry[], topics?: ReadonlySet<string>): Promise<readonly Entry[]> {
    const changed: Entry[] = [];
    await runInSlices(this.#publishSteps(entries, topics, changed), () => this.#isStopped);
    return changed;
  }

  /** Call only after the whole table has been published. */
  subscribe(link: AgentLink): void {
    this.#held.delete(link);
    this.#transfers.delete(link);
    for (const { links } of this.#comparisons.values()) links.delete(link);
    const { digest, isInTransfer } = link.table;
    if (digest === this.#versions.latest.digest && !isInTransfer) this.#markCurrent(link);
    else if (digest === null || digest === EMPTY_DIGEST) this.#sendSnapshot(link);
    else {
      begin(link, BEGIN_CHANGES);
      const patch = this.#versions.patchFor(digest);
      if (patch === undefined) this.#compare(link, digest);
      else this.#transfer(link, patch);
    }
  }

  /** Call when the agent's topics have changed. A transfer or a comparison ends with the latest version anyway. */
  watch(link: AgentLink): void {
    const version = this.#held.get(link);
    if (version !== undefined && this.#subscribers.has(link) && !this.#isStopped)
      this.#catchUp(link, version);
  }

  receive(link: AgentLink, frame: NetworkHashesFrame): void {
    const comparison = this.#comparisons.get(frame.digest);
    if (this.#isStopped || comparison?.links.has(link) !== true) return;
    const outcome = comparison.receive(link, frame);
    if (outcome === "pending") return;
    this.#comparisons.delete(frame.digest);
    const { links, version, keys } = comparison;
    const patch = outcome === "done" ? this.#versions.addPatch(frame.digest, version, keys) : null;
    for (const each of links) {
      if (patch === null) this.#sendSnapshot(each);
      else this.#transfer(each, patch);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  *#publishSteps(
    entries: readonly Entry[],
    topics: ReadonlySet<string> | undefined,
    changed: Entry[],
  ): Generator<unknown> {
    this.#isUpdating = true;
    yield* this.#versions.update(entries, changed);
    this.#isUpdating = false;
    if (changed.length === 0 && !(this.#hasWithheld && topics === undefined)) return;
    this.#hasWithheld = false;
    for (const [link, version] of this.#held) {
      if (!this.#subscribers.has(link)) this.#held.delete(link);
      else if (topics !== undefined && link.topics?.isDisjointFrom(topics) === true) this.#hasWithheld = true;
      else yield this.#catchUp(link, version);
    }
  }

  #catchUp(link: AgentLink, version: Version): void {
    const { digest } = this.#versions.latest;
    if (link.table.digest === digest) {
      this.#markCurrent(link);
      return;
    }
    const isReady = !this.#isUpdating && link.bufferedBytes() <= TRANSFER_UNSENT_BYTES_MAX;
    const changes = isReady ? this.#versions.catchUpFrom(version) : new Patch(version, []);
    if (changes instanceof Patch) {
      this.#held.delete(link);
      begin(link, BEGIN_CHANGES);
      // At once, so that the frames share one write.
      this.#advance(link, this.#transfer(link, changes));
    } else {
      send(link, changes, { digest, isInTransfer: false });
      this.#markCurrent(link);
    }
  }

  #markCurrent(link: AgentLink): void {
    this.#held.set(link, this.#versions.latest);
    if (link.awaitsWatch === true) link.send(WATCHED);
    link.awaitsWatch = false;
  }

  #sendSnapshot(link: AgentLink): void {
    begin(link, BEGIN_SNAPSHOT);
    this.#transfer(link, this.#versions.snapshot());
  }

  #compare(link: AgentLink, digest: string): void {
    const { tree, latest } = this.#versions;
    const comparison = this.#comparisons.get(digest) ?? new Comparison(digest, tree, latest);
    this.#comparisons.set(digest, comparison);
    comparison.links.add(link);
    this.#wake();
  }

  #transfer(link: AgentLink, patch: Patch): Transfer {
    const transfer = { version: patch.version, frames: patch.frames() };
    this.#transfers.set(link, transfer);
    this.#wake();
    return transfer;
  }

  #wake(): void {
    if (!this.#isSending) this.#sendAll().catch(this.#onError);
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    await setImmediate();
    while (!this.#isStopped && this.#transfers.size + this.#comparisons.size > 0) {
      await runInSlices(this.#round(), () => this.#isStopped);
      await setTimeout(NETWORK_BATCH_MS, null, { ref: false });
    }
    this.#isSending = false;
  }

  *#round(): Generator<void> {
    for (const [digest, comparison] of this.#comparisons) {
      const { links, version } = comparison;
      for (const link of links) if (!this.#subscribers.has(link)) links.delete(link);
      if (links.size > 0 && this.#versions.lagOf(version) <= 1) yield comparison.poll();
      else {
        this.#comparisons.delete(digest);
        for (const link of links) this.#sendSnapshot(link);
      }
    }
    for (const [link, transfer] of this.#transfers) {
      if (!this.#subscribers.has(link)) this.#transfers.delete(link);
      else if (this.#versions.lagOf(transfer.version) > TRANSFER_LAG_MAX) this.#sendSnapshot(link);
      else yield this.#advance(link, transfer);
    }
  }

  #advance(link: AgentLink, transfer: Transfer): void {
    let room = TRANSFER_UNSENT_BYTES_MAX - link.bufferedBytes();
    while (room > 0 && !this.#isUpdating) {
      const frame: Uint8Array | undefined = transfer.frames.next().value;
      const { digest, next } = transfer.version;
      if (frame !== undefined) {
        link.send(frame);
        room -= frame.length;
      } else if (next !== null) Object.assign(transfer, { version: next, frames: next.frames.values() });
      else {
        this.#transfers.delete(link);
        send(link, packStep({ step: "end", digest }), { digest, isInTransfer: false });
        this.#markCurrent(link);
        return;
      }
    }
  }
}

function begin(link: AgentLink, frame: Uint8Array): void {
  send(link, frame, { digest: link.table.digest, isInTransfer: true });
}

function send(link: AgentLink, frame: Uint8Array, result: HeldTable): void {
  link.table = result;
  link.send(frame);
}
