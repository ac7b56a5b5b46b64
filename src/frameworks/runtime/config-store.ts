// Stores each config file once, under its digest, however many versions, runs and instances use it. Stored definitions
// and tasks carry only the key, so scaling a service or starting a run does not copy the file into the log again.

import { createHash } from "node:crypto";
import { chargedNamespace, chargeTo } from "../../kernel/declarations/entry.ts";
import { isObject } from "../../kernel/is-object.ts";
import type { StoreEntry } from "../sdk/index.ts";
import { parseStored } from "./records/codec.ts";
import type { StoreWrite } from "./store-writer.ts";

const KEY_PREFIX = "config/";
const FILE_KEYS = /config\/[0-9a-f]{64}/g;

/** Quotes inside JSON strings are escaped, so this matches only a field. */
const CONFIGS_FIELD = '"configs":[';

interface Content {
  readonly content: string;
  readonly encoding?: "base64";
}

/** A config file as it is stored inside a definition. */
interface Reference {
  readonly contentKey: string;
  readonly encoding?: "base64";
}

export function hasConfigs(json: string): boolean {
  return json.includes(CONFIGS_FIELD);
}

export function configKeysIn(json: string): readonly string[] {
  return json.match(FILE_KEYS) ?? [];
}

/** The key of a store entry that holds the file in base64. */
export function configKeyOf(file: Content): string {
  return KEY_PREFIX + createHash("sha256").update(bytesOf(file)).digest("hex");
}

function bytesOf({ content, encoding }: Content): Buffer {
  return Buffer.from(content, encoding ?? "utf8");
}

/** The config files in one framework's store, during one term. */
export class ConfigStore {
  /** The other entries of the store, with their config files inlined. */
  readonly entries: readonly StoreEntry[];
  /** By key: why the config files of an entry are not inlined. */
  readonly errors: Map<string, string> = new Map();
  readonly #stored: Set<string>;
  /** The keys of the files that each entry refers to. */
  readonly #references = new Map<string, readonly string[]>();

  constructor(stored: readonly StoreEntry[]) {
    const files = new Map(
      stored.flatMap(({ key, value }) => (key.startsWith(KEY_PREFIX) ? [[key, value]] : [])),
    );
    this.#stored = new Set(files.keys());
    this.entries = stored.filter(({ key }) => !files.has(key)).map((entry) => this.#inline(entry, files));
  }

  /** Returns groups that write new files before the entries that refer to them, and delete unused files afterwards. */
  *split(group: readonly StoreWrite[]): Iterable<readonly StoreWrite[]> {
    const added: StoreWrite[] = [];
    let mayHaveUnused = false;
    const writes = group.map(([key, value]): StoreWrite => {
      if (this.#references.delete(key)) mayHaveUnused = true;
      const { declares } = chargeTo(typeof value === "object" ? chargedNamespace(value.declares) : undefined);
      const add = (fileKey: string, file: string) =>
        void added.push([fileKey, declares ? { value: file, declares } : file]);
      const extract = (json: string) => (hasConfigs(json) ? this.#extract(key, json, add) : json);
      if (typeof value === "string") return [key, extract(value)];
      return [key, value === undefined || value.secret ? value : { ...value, value: extract(value.value) }];
    });
    for (const write of added) yield [write];
    yield writes;
    if (!mayHaveUnused) return;
    const used = new Set([...this.#references.values()].flat());
    for (const key of this.#stored) if (!used.has(key) && this.#stored.delete(key)) yield [[key, undefined]];
  }

  #extract(owner: string, json: string, add: (key: string, value: string) => void): string {
    const keys: string[] = [];
    this.#references.set(owner, keys);
    return mapConfigs(json, (file: Content) => {
      const { content: _, ...rest } = file;
      const contentKey = configKeyOf(file);
      keys.push(contentKey);
      // Quoted, because every value of a framework's store is JSON.
      if (!this.#stored.has(contentKey)) add(contentKey, `"${bytesOf(file).toString("base64")}"`);
      this.#stored.add(contentKey);
      return { ...rest, contentKey };
    });
  }

  #inline(entry: StoreEntry, files: ReadonlyMap<string, string>): StoreEntry {
    if (entry.secret === true || !entry.value.includes('"contentKey":')) return entry;
    // The files of an unreadable entry must stay too, so the text is searched.
    const keys = configKeysIn(entry.value);
    this.#references.set(entry.key, keys);
    // A record that an operator has corrected may have other white space.
    const hasFiles = hasConfigs(entry.value) || keys.some((key) => files.has(key));
    if (!hasFiles || parseStored(entry.value) === undefined) return entry;
    const value = mapConfigs(entry.value, ({ contentKey, ...rest }: Reference) => {
      const quoted = files.get(contentKey);
      if (quoted === undefined) this.errors.set(entry.key, `refers to the missing key "${contentKey}"`);
      const encoding = rest.encoding === "base64" ? "base64" : "utf8";
      return { ...rest, content: Buffer.from(quoted ?? "", "base64").toString(encoding) };
    });
    return { ...entry, value };
  }
}

function mapConfigs<File>(json: string, replace: (file: File) => object): string {
  const revive = (name: string, value: unknown): unknown =>
    name === "configs" && Array.isArray(value) && value.every(isObject)
      ? value.map((file) => replace(file as File))
      : value;
  return JSON.stringify(JSON.parse(json, revive));
}
