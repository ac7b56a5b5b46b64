// Decides which agents need a batch of changes at once. The others get it with a later batch.
//
// No agent may send a connection to a backend that has stopped, not even its first one to that service. The first removal
// of a backend therefore goes to all agents, together with a `stable` entry, which names the service's newest backends. An
// agent uses only those until it watches the service, so the rest of a rolling update does not concern it.
import { type FencedTargets, isDefaultNetwork, type Member } from "../../contract/cluster-network.ts";
import { BACKENDS_PER_ADDRESS_MAX } from "../../contract/limits.ts";
import type { Entry } from "../../contract/network-table/frames.ts";
import { parseTarget, splitWord } from "../../contract/network-table/rows.ts";
import { isDeepEqual } from "../../kernel/deep-equal.ts";
import { STABLE_BACKENDS_MAX, STABLE_BACKENDS_MS } from "./limits.ts";

export interface Batch {
  readonly entries: Entry[];
  /** The agents that watch one of them need the batch at once. */
  readonly topics: Set<string>;
  isForAll: boolean;
}

export interface AudiencePorts {
  /** The table before the batch. */
  readonly published: ReadonlyMap<string, unknown>;
  /** Whether any agent watches only a part of the table. */
  hasWatchers(): boolean;
  /** Whether the agent that has this container address quarantines it once it is free. */
  isQuarantined(address: string): boolean;
}

/** The addresses of a virtual address's backends, oldest first, by the port that they serve and then by target. */
type Pools = Map<string, Map<string, string>>;

interface Restriction {
  readonly addresses: readonly string[];
  lastRemovalAt: number;
}

export class Audience {
  readonly #ports: AudiencePorts;
  /** By the name of the virtual address, as is the next map. */
  readonly #pools = new Map<string, Pools>();
  readonly #restrictions = new Map<string, Restriction>();
  /** The container addresses by the id of their fence, and all of them. */
  readonly #fences = new Map<string, readonly string[]>();
  #fenced: ReadonlySet<string> | null = null;

  constructor(ports: AudiencePorts) {
    this.#ports = ports;
  }

  /** Whether a later batch must remove a `stable` entry. */
  get hasRestrictions(): boolean {
    return this.#restrictions.size > 0;
  }

  /** Sets the batch's audience, and adds the changes of the `stable` entries to it. It must get every batch. */
  *address(batch: Batch, now: number): Generator<unknown> {
    const outdated = new Set<string>();
    for (const [key, value] of batch.entries) {
      const [kind, id] = splitWord(key);
      if (kind === "member") this.#addMember(batch, id, value as Member | null);
      else if (kind === "backend") {
        const [target, name] = splitWord(id);
        if (value === null ? this.#removeBackend(name, target, now) : this.#addBackend(batch, name, target))
          outdated.add(name);
        batch.topics.add(this.#addressOf(name));
      } else {
        if (kind === "fence") this.#setFence(id, value as FencedTargets | null);
        batch.isForAll = true;
      }
      yield;
    }
    batch.isForAll ||= outdated.size > 0;
    const hasWatchers = outdated.size > 0 && this.#ports.hasWatchers();
    for (const name of outdated)
      yield this.#restrict(batch, name, hasWatchers ? this.#newestOf(name) : null, now);
    for (const [name, { lastRemovalAt }] of this.#restrictions)
      if (now - lastRemovalAt >= STABLE_BACKENDS_MS) this.#restrict(batch, name, null, now);
  }

  #addMember(batch: Batch, address: string, member: Member | null): void {
    const old = (this.#ports.published.get(`member ${address}`) ?? null) as Member | null;
    for (const { name } of (member ?? old)?.networks ?? []) batch.topics.add(name);
    this.#fenced ??= new Set([...this.#fences.values()].flat());
    // A fence applies to an address only while no member has it.
    batch.isForAll ||= this.#fenced.has(address) || !this.#canWait(address, old, member);
  }

  /** A late change of a member must not let a container reach another network. */
  #canWait(address: string, old: Member | null, member: Member | null): boolean {
    if (hasDefaultAlias(member ?? old)) return false;
    if (member === null) return this.#ports.isQuarantined(address);
    if (old === null) return member.adoptedBy === undefined && member.changedContainer === undefined;
    return isDeepEqual({ ...old, isReady: member.isReady }, member);
  }

  /** @returns whether the stable backends must be chosen again */
  #addBackend(batch: Batch, name: string, target: string): boolean {
    const { pool, address } = parseTarget(target);
    const pools = this.#pools.getOrInsertComputed(name, (): Pools => new Map());
    const isFirst = !pools.has(pool);
    pools.getOrInsertComputed(pool, () => new Map<string, string>()).set(target, address);
    // An agent refuses the connections to a port without a backend.
    batch.isForAll ||= isFirst;
    return isFirst && this.#restrictions.has(name);
  }

  /** @returns whether an agent that does not watch the virtual address may be using the backend */
  #removeBackend(name: string, target: string, now: number): boolean {
    const { pool, address } = parseTarget(target);
    const pools = this.#pools.get(name);
    pools?.get(pool)?.delete(target);
    if (pools?.get(pool)?.size === 0) pools.delete(pool);
    if (pools?.size === 0) this.#pools.delete(name);
    const restriction = this.#restrictions.get(name);
    if (restriction === undefined) return true;
    restriction.lastRemovalAt = now;
    return restriction.addresses.includes(address);
  }

  /** An update stops the newest backends last. @returns null if the agents must use all backends */
  #newestOf(name: string): readonly string[] | null {
    // Agents notice only the connections to the range of the assigned addresses.
    if (this.#addressOf(name) === name) return null;
    const pools = [...(this.#pools.get(name)?.values() ?? [])].map((pool) => [...pool.values()]);
    const isSmall = pools.every(({ length }) => length <= STABLE_BACKENDS_MAX);
    // An agent's row might lack the newest ones.
    const isCutOff = pools.flat().length > BACKENDS_PER_ADDRESS_MAX;
    return isSmall || isCutOff ? null : [...new Set(pools.flatMap((all) => all.slice(-STABLE_BACKENDS_MAX)))];
  }

  #restrict(batch: Batch, name: string, addresses: readonly string[] | null, now: number): void {
    if (addresses === null) this.#restrictions.delete(name);
    else this.#restrictions.set(name, { addresses, lastRemovalAt: now });
    batch.entries.push([`stable ${name}`, addresses]);
  }

  /** A new virtual address is not published yet, but its batch goes to all agents. */
  #addressOf(name: string): string {
    return (this.#ports.published.get(`vip ${name}`) as { address: string } | undefined)?.address ?? name;
  }

  #setFence(id: string, targets: FencedTargets | null): void {
    if (targets === null) this.#fences.delete(id);
    else this.#fences.set(id, targets.addresses);
    this.#fenced = null;
  }
}

/** Any container may look the alias up, and its agent watches a default network only after a connection. */
function hasDefaultAlias(member: Member | null): boolean {
  return member?.networks.some(({ name, aliases }) => aliases.length > 0 && isDefaultNetwork(name)) === true;
}
