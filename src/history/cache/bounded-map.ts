// A map whose values have a bounded total size.

export class BoundedMap<Value> {
  readonly #items = new Map<string, { readonly value: Value; readonly bytes: number }>();
  readonly #bytesMax: number;
  readonly #evicts: "first-added" | "lowest-key";
  #bytes = 0;

  constructor(bytesMax: number, evicts: "first-added" | "lowest-key") {
    this.#bytesMax = bytesMax;
    this.#evicts = evicts;
  }

  get(key: string): Value | undefined {
    return this.#items.get(key)?.value;
  }

  set(key: string, value: Value, bytes: number): void {
    this.delete(key);
    this.#items.set(key, { value, bytes });
    this.#bytes += bytes;
    if (this.#bytes <= this.#bytesMax) return;
    const keys = [...this.#items.keys()];
    for (const each of this.#evicts === "lowest-key" ? keys.sort() : keys)
      if (this.#bytes > this.#bytesMax) this.delete(each);
  }

  delete(key: string): void {
    this.#bytes -= this.#items.get(key)?.bytes ?? 0;
    this.#items.delete(key);
  }
}
