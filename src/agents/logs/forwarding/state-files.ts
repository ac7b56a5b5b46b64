// A directory of small JSON files that only the agent can read. A change that fails, as on a full disk, is repeated later.
import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { replaceFileSync } from "../../../files/replace.ts";
import { unlessFailed } from "../../expected-errors.ts";

export class StateFiles<Value> {
  readonly #directory: string;
  /** Null deletes the file. */
  readonly #changes = new Map<string, Value | null>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Deletes what a power loss has damaged. */
  load(): ReadonlyMap<string, Value> {
    const values = new Map<string, Value>();
    for (const name of unlessFailed(() => readdirSync(this.#directory)) ?? []) {
      const value = unlessFailed(() => JSON.parse(readFileSync(join(this.#directory, name), "utf8")));
      if (value && name.endsWith(".json")) values.set(name.slice(0, -".json".length), value);
      else unlessFailed(() => rmSync(join(this.#directory, name)));
    }
    return values;
  }

  saveLater(id: string, value: Value | null): void {
    this.#changes.set(id, value);
  }

  save(id: string, value: Value | null): void {
    const path = join(this.#directory, `${id}.json`);
    this.saveLater(id, value);
    unlessFailed(() => {
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      if (value === null) rmSync(path, { force: true });
      else replaceFileSync(path, JSON.stringify(value), { mode: 0o600, isDurable: false });
      this.#changes.delete(id);
    });
  }

  flush(): void {
    for (const [id, value] of this.#changes) this.save(id, value);
  }
}
