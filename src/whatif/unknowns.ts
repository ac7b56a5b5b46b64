// Collects what the simulations had to assume, so that the report can say where its knowledge ends.

import { compareText } from "../kernel/ids.ts";
import type { Unknown } from "./report/report.ts";

export class Unknowns {
  readonly #names = new Map<Unknown["kind"], Set<string>>();

  add(kind: Unknown["kind"], name: string): void {
    this.#names.set(kind, (this.#names.get(kind) ?? new Set<string>()).add(name));
  }

  list(): readonly Unknown[] {
    return [...this.#names]
      .sort(([a], [b]) => compareText(a, b))
      .map(([kind, names]) => ({ kind, names: [...names].sort() }));
  }
}
