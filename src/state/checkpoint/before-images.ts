// Before-images give a snapshot walk a consistent view of the state. A part is copied just before it first changes; an
// unchanged part is read directly. Parts are keyed by identity, and reading a part drops its copy, so each may be read
// only once.
// event-kinds declares which parts an event changes. units.ts defines the read order.

/** The sections of a walk, in order. Small, frequently changing sections come first to minimize copying. */
export const SECTIONS = {
  lists: 0,
  allocator: 1,
  stores: 2,
  frameworks: 3,
  agents: 4,
  allocatorAgents: 5,
  tasks: 6,
  completed: 7,
} as const;

export type Section = (typeof SECTIONS)[keyof typeof SECTIONS];

export class BeforeImages {
  readonly #objects = new Map<object, object>();
  readonly #lists = new Map<object, readonly unknown[]>();
  readonly #walked = new Set<object>();
  #section = 0;

  /** Marks all earlier sections as read. */
  enter(section: Section): void {
    this.#section = section;
  }

  /** Marks all parts of the owner as read. */
  leave(owner: object): void {
    this.#walked.add(owner);
  }

  isRead(section: Section, owner?: object): boolean {
    return section < this.#section || (owner !== undefined && this.#walked.has(owner));
  }

  /** Returns the number of copies currently held. */
  size(): number {
    return this.#objects.size + this.#lists.size;
  }

  /** Call before the object changes. */
  preserveObject<Part extends object>(section: Section, part: Part, copy: (part: Part) => Part): void {
    if (section < this.#section || this.#objects.has(part)) return;
    this.#objects.set(part, copy(part));
  }

  /** Call before the contents of the Map or array change. `list` extracts the items that the walk reads. */
  preserveList<Source extends object, Item>(
    section: Section,
    source: Source,
    list: (source: Source) => readonly Item[],
  ): void {
    if (section < this.#section || this.#lists.has(source)) return;
    this.#lists.set(source, list(source));
  }

  object<Part extends object>(part: Part): Part {
    const copy = this.#objects.get(part);
    if (copy === undefined) return part;
    this.#objects.delete(part);
    return copy as Part;
  }

  /** Returns a copy that later changes do not affect. `list` must be the function passed to `preserveList`. */
  list<Source extends object, Item>(
    source: Source,
    list: (source: Source) => readonly Item[],
  ): readonly Item[] {
    const copy = this.#lists.get(source);
    if (copy === undefined) return list(source);
    this.#lists.delete(source);
    return copy as readonly Item[];
  }
}
