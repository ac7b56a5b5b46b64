// Containers by id, and by name within each namespace.
import type { Container } from "../model.ts";

export class ContainerIndex<Item extends Container> {
  readonly #byId = new Map<string, Item>();
  readonly #byName = new Map<string, Map<string, Item>>();

  get(id: string): Item | undefined {
    return this.#byId.get(id);
  }

  named(namespace: string, name: string): Item | undefined {
    return this.#byName.get(namespace)?.get(name);
  }

  count(namespace: string): number {
    return this.#byName.get(namespace)?.size ?? 0;
  }

  list(namespace: string): readonly Item[] {
    return [...(this.#byName.get(namespace)?.values() ?? [])];
  }

  all(): Iterable<Item> {
    return this.#byId.values();
  }

  set(item: Item): void {
    const previous = this.#byId.get(item.id);
    const names = this.#byName.get(item.namespace) ?? new Map<string, Item>();
    if (previous !== undefined && previous.name !== item.name) names.delete(previous.name);
    this.#byName.set(item.namespace, names.set(item.name, item));
    this.#byId.set(item.id, item);
  }

  delete({ id, namespace, name }: Item): void {
    this.#byId.delete(id);
    this.#byName.get(namespace)?.delete(name);
    if (this.count(namespace) === 0) this.#byName.delete(namespace);
  }
}
