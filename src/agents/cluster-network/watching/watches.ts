// Tells the leader which changes of the table the agent needs at once: those of the virtual addresses and networks that its
// containers and its host use. See src/host/network/audience.ts for what the leader sends to every agent.
import { isDefaultNetwork } from "../../../contract/cluster-network.ts";
import type { NetworkWatchFrame } from "../../../contract/network-table/frames.ts";
import { WATCHED_TOPICS_MAX } from "../../../contract/network-table/limits.ts";
import { overlaps } from "../../../kernel/cidr.ts";
import { WATCH_CONFIRMATION_MS_MAX, WATCH_UNUSED_MS_MAX } from "../limits.ts";
import type { NetworkTable, Topics } from "../table.ts";

interface Leader {
  readonly send: (frame: NetworkWatchFrame) => void;
  /** Undefined before the first request. */
  requested?: Topics;
  isConfirmed: boolean;
}

export class Watches {
  readonly #table: NetworkTable;
  readonly #onChange: () => void;
  /** By topic. */
  readonly #usedAt = new Map<string, number>();
  #isReporting = false;
  #leader: Leader | null = null;
  #timer: NodeJS.Timeout | undefined;

  /** @param onChange called when the table's `watched` has changed, other than by `update` */
  constructor(table: NetworkTable, onChange: () => void) {
    this.#table = table;
    this.#onChange = onChange;
    // The table of an earlier process may list backends that have stopped.
    table.watch(new Set());
  }

  /** Without reports of the connections, the agent needs every change at once. */
  setReporting(isReporting: boolean): void {
    this.#isReporting = isReporting;
    this.update();
    this.#onChange();
  }

  /** Records a new connection to a virtual address, or from a local container to one of another agent. */
  report(source: string, destination: string): void {
    const { config } = this.#table;
    const isVirtual = config !== null && overlaps(config.virtualRange, destination);
    // The virtual addresses that do not exist are not topics, so that a scan of the range cannot fill the map.
    if (isVirtual && this.#table.virtualAddressAt(destination) === undefined) return;
    const topics = isVirtual ? [destination] : this.#table.networksOf(source).map(({ name }) => name);
    const isKnown = topics.every((topic) => this.#usedAt.has(topic));
    for (const topic of topics) this.#usedAt.set(topic, performance.now());
    if (!isKnown) this.update();
  }

  /** Call when a connection to a master begins. */
  reset(): void {
    this.#leader = null;
  }

  /** Call when the leader has shown that it accepts the frames. */
  connect(send: Leader["send"]): void {
    this.#leader ??= { send, isConfirmed: true };
    this.update();
  }

  /** The table is now current for the latest request, and stays so. */
  confirm(): void {
    if (this.#leader?.requested === undefined) return;
    this.#leader.isConfirmed = true;
    this.#use(this.#leader.requested);
  }

  /** Call when the local containers have changed, and periodically. */
  update(): void {
    const wanted = this.#wanted();
    const leader = this.#leader;
    // The agent gives a topic up before the leader does, and starts to rely on one after the leader has confirmed it.
    if (wanted !== null) this.#table.watch(this.#table.watched?.intersection(wanted) ?? wanted);
    if (!isSame(this.#table.watched, wanted))
      // Without masters, an older list of all backends serves better than a few that may fail.
      this.#timer ??= setTimeout(() => this.#use(this.#wanted()), WATCH_CONFIRMATION_MS_MAX).unref();
    if (leader === null || !leader.isConfirmed || isSame(leader.requested, wanted)) return;
    leader.requested = wanted;
    leader.isConfirmed = false;
    leader.send({ kind: "network-watch", topics: wanted && [...wanted] });
  }

  #use(topics: Topics): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#table.watch(topics);
    this.update();
    this.#onChange();
  }

  /** A container needs the aliases and static addresses of a named network before its first connection. */
  #wanted(): Topics {
    if (!this.#isReporting) return null;
    for (const [topic, at] of this.#usedAt)
      if (performance.now() - at > WATCH_UNUSED_MS_MAX) this.#usedAt.delete(topic);
    const named = [...this.#table.localMembers.keys()]
      .flatMap((address) => this.#table.networksOf(address).map(({ name }) => name))
      .filter((name) => !isDefaultNetwork(name));
    const topics = new Set([...this.#usedAt.keys(), ...named]);
    return topics.size > WATCHED_TOPICS_MAX ? null : topics;
  }
}

function isSame(a: Topics | undefined, b: Topics): boolean {
  return a == null || b === null ? a === b : a.symmetricDifference(b).size === 0;
}
