// The client of the masters' key-value store. It does not need a subscribed framework.

import { compareText } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { USER_REQUEST_PATHS_MAX, USER_REQUESTS_MAX } from "../../kernel/user-request.ts";
import { textOf } from "./answers.ts";
import { FrameworkError } from "./errors.ts";
import { headersOf, type Identity, trustOf } from "./identity.ts";
import { STORE_PATIENCE_MS, STORE_SILENCE_MS_MAX } from "./limits.ts";
import { readMasters } from "./masters.ts";
import type { Outside, Transport } from "./outside.ts";
import { outsideOf } from "./real-outside.ts";
import { Lines } from "./store-body.ts";
import { StoreLink } from "./store-link.ts";
import type {
  KeyStore,
  StoreChange,
  StoreChanged,
  StoreEntry,
  StoreListing,
  StoreNews,
  StoreRefusal,
} from "./store-types.ts";

/** Options of a `Store`. */
export interface StoreOptions extends Identity {
  /** `host:port` of one or more masters, as an array or comma-separated. The SDK follows redirects to the leader. */
  readonly masters: string | readonly string[];
  /** The store's name, which is scoped to its owner. The first change creates the store. */
  readonly name: string;
  /**
   * The principal that owns the store. Default: the authenticated principal. Using another principal's store requires
   * permission.
   */
  readonly owner?: string;
  /**
   * Ties the store to a framework, starting with the next change: it is deleted when the framework is removed. Default:
   * the store is retained.
   */
  readonly frameworkId?: string;
  /** How long a call is retried until a leader responds, in milliseconds. Default: one minute. */
  readonly timeoutMs?: number;
  /** @deprecated Use `timeoutMs`. */
  readonly patienceMs?: number;
  /** Replaces the clock, randomness or network, for tests. Omitted parts are real, or simulated inside a simulation. */
  readonly platform?: Partial<Outside>;
  /** @deprecated Use `platform`. */
  readonly outside?: Partial<Outside>;
}

/** An entry as the masters send it. */
interface ShownEntry extends StoreEntry {
  /** A secret that the master cannot decrypt. */
  readonly hidden?: true;
}

type Line =
  | { readonly kind: "heartbeat"; readonly revision: number }
  | { readonly kind: "listing"; readonly revision: number; readonly entries: readonly ShownEntry[] }
  | {
      readonly kind: "changed";
      readonly revision: number;
      readonly put: readonly ShownEntry[];
      readonly deleted: readonly string[];
    };

/**
 * A key-value store in the masters' replicated log. Its methods throw a FrameworkError if the masters reject the
 * request or its credentials, or if no leader responds in time.
 */
export class Store implements KeyStore {
  readonly #path: string;
  readonly #whose: Readonly<Record<string, string>>;
  readonly #frameworkId: string | undefined;
  readonly #outside: Outside;
  readonly #transport: Transport;
  readonly #link: StoreLink;

  /** @throws Error if `masters` is empty or contains an invalid address */
  constructor(options: StoreOptions) {
    const { name, owner, frameworkId } = options;
    this.#whose = owner === undefined ? {} : { owner };
    this.#path = `/tepui/v1/stores/${encodeURIComponent(name)}`;
    this.#frameworkId = frameworkId;
    this.#outside = outsideOf({ ...options.outside, ...options.platform });
    this.#transport = this.#outside.connect(trustOf(options));
    this.#link = new StoreLink({
      masters: readMasters(options.masters),
      headers: headersOf(options),
      transport: this.#transport,
      outside: this.#outside,
      patienceMs: options.timeoutMs ?? options.patienceMs ?? STORE_PATIENCE_MS,
    });
  }

  /** Returns the key's entry, or undefined if the key does not exist. */
  async get(key: string): Promise<StoreEntry | undefined> {
    const { entries } = await this.#read({ key });
    return entries[0];
  }

  /** Returns a consistent snapshot of the entries whose keys start with `prefix`. */
  async list(prefix = ""): Promise<StoreListing> {
    return await this.#read({ prefix });
  }

  /** Applies a transaction atomically and exactly once. A failed precondition or size limit is returned, not thrown. */
  async change({ onBehalfOf = [], ...change }: StoreChange): Promise<Result<StoreChanged, StoreRefusal>> {
    const { expect, put, delete: deleted } = change;
    const requests = onBehalfOf
      .slice(0, USER_REQUESTS_MAX)
      .map((each) => ({ ...each, about: each.about.slice(0, USER_REQUEST_PATHS_MAX) }));
    const body = JSON.stringify({
      expect,
      put,
      delete: deleted,
      id: this.#newId(),
      frameworkId: this.#frameworkId,
      onBehalfOf: requests.length === 0 ? undefined : requests,
    });
    const { status, text } = await this.#link.askText({ method: "POST", path: this.#pathWith({}), body });
    if (status === 200) return ok(JSON.parse(text) as StoreChanged);
    // An older master rejects `onBehalfOf`, and the change matters more than its audit record.
    if (status === 400 && requests.length > 0) return await this.change(change);
    if (status === 409) return err({ kind: "conflict", keys: (JSON.parse(text) as { keys: string[] }).keys });
    if (status === 413) return err({ kind: "too-large", message: messageIn(text) });
    throw new FrameworkError("refused", text, status);
  }

  /** Yields the changes to keys that start with `prefix`. See `KeyStore.watch`. */
  async *watch(prefix = "", afterRevision?: number, signal?: AbortSignal): AsyncGenerator<StoreNews, void> {
    let after = afterRevision;
    for (let failures = 0; !isOff(signal); failures++) {
      const lines = await this.#follow(prefix, after, signal);
      const end = (): void => lines?.end();
      signal?.addEventListener("abort", end);
      try {
        for (;;) {
          const line = await lines?.next();
          if (line === undefined || isOff(signal)) break;
          failures = 0;
          const news = newsIn(line);
          after = news.revision;
          if (news.kind !== "heartbeat") yield news;
        }
      } finally {
        signal?.removeEventListener("abort", end);
        end();
      }
      if (!isOff(signal)) await this.#link.pause(failures, signal);
    }
  }

  /** Aborts the requests in flight. Optional: an idle store does not keep the process alive. */
  close(): void {
    this.#transport.close();
  }

  async #read(query: Readonly<Record<string, string>>): Promise<StoreListing> {
    const path = this.#pathWith(query);
    const { status, text } = await this.#link.askText({ method: "GET", path, isLong: "prefix" in query });
    if (status !== 200) throw new FrameworkError("refused", text, status);
    return listingOf(JSON.parse(text) as StoreListing);
  }

  /** Returns undefined if the signal is aborted or no leader responds. */
  async #follow(
    prefix: string,
    after: number | undefined,
    signal: AbortSignal | undefined,
  ): Promise<Lines | undefined> {
    const since = after === undefined ? {} : { after: `${after}` };
    const path = this.#pathWith({ watch: "", prefix, ...since });
    const question = { method: "GET", path, isStream: true, isLong: true } as const;
    try {
      const answer = await this.#link.ask(signal === undefined ? question : { ...question, signal });
      if (answer.status !== 200)
        throw new FrameworkError("refused", await textOf(answer, this.#outside.clock), answer.status);
      return new Lines(answer, this.#outside.clock, STORE_SILENCE_MS_MAX);
    } catch (error) {
      if (isOff(signal)) return undefined;
      if (error instanceof FrameworkError && error.code === "connection-lost") return undefined;
      throw error;
    }
  }

  #pathWith(query: Readonly<Record<string, string>>): string {
    return `${this.#path}?${new URLSearchParams({ ...query, ...this.#whose })}`;
  }

  /** The masters use this id to deduplicate a retried change. */
  #newId(): string {
    const { random } = this.#outside;
    return Array.from({ length: 4 }, () => random.uint32().toString(36)).join("-");
  }
}

function isOff(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true;
}

function newsIn(line: string): StoreNews | Extract<Line, { kind: "heartbeat" }> {
  const news = JSON.parse(line) as Line;
  if (news.kind === "listing") return { kind: "listing", ...listingOf(news) };
  if (news.kind === "changed") for (const entry of news.put) refuseHidden(entry);
  return news;
}

function listingOf({ revision, entries }: StoreListing): StoreListing {
  for (const entry of entries) refuseHidden(entry);
  return { revision, entries: [...entries].sort((a, b) => compareText(a.key, b.key)) };
}

/** Throws, so that the empty value is not mistaken for the secret. */
function refuseHidden({ key, hidden }: ShownEntry): void {
  if (hidden === true)
    throw new FrameworkError(
      "refused",
      `The secret "${key}" cannot be read: this master has a different --store-key, or none`,
    );
}

function messageIn(text: string): string {
  try {
    return (JSON.parse(text) as { readonly message: string }).message;
  } catch {
    return text;
  }
}
