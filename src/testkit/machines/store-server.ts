// The key-value store and the other endpoints of a simulated master, over frames instead of HTTP. Parsing, applying and
// rendering changes is shared with src/api; only requests and streams are replaced.

import { pack, unpack } from "msgpackr";
import { ALLOW_ALL_GATE } from "../../api/auth/gate.ts";
import type { BaseContext } from "../../api/base-context.ts";
import type { LeaderReports } from "../../api/leader-reports.ts";
import { HEARTBEAT_INTERVAL_MS } from "../../api/limits.ts";
import { parseAttempt, parseStoreChange, parseStoreName } from "../../api/store/request.ts";
import type { SecretBox } from "../../api/store/secrets.ts";
import {
  changedJson,
  entryJson,
  listingHead,
  matchingEntries,
  refusalOf,
  type StoreReader,
} from "../../api/store/views.ts";
import { changeLine, heartbeatLine } from "../../api/store/watchers.ts";
import { LEADER_PATH, type LeaderReport } from "../../contract/election/protocol.ts";
import type { MemberId } from "../../kernel/ids.ts";
import type { Connection, ConnectionHandler } from "../../kernel/ports.ts";
import { builtInPrincipalOf } from "../../state/built-in/principal.ts";
import { checkClaims } from "../../state/claims/check.ts";
import { findStore, type RecentChange, type StoreName, storeIdOf } from "../../state/stores.ts";
import { routeStore } from "../../state/upgrade/secrets.ts";
import { ENDPOINTS } from "./endpoints.ts";
import type { ResponseFrame } from "./scheduler-server.ts";

/** One request per connection. Responses use the scheduler's frames; a watch receives changes as events. */
export type StoreFrame = readonly [method: string, path: string, body: string];

const STORES_PATH = "/tepui/v1/stores";

/** Simulated masters store secret values unencrypted. */
export const PLAINTEXT: SecretBox = {
  keyIds: () => [],
  seal: (value) => value,
  sealDeterministically: (value) => value,
  open: (value) => value,
};

type StoreResponse = readonly [status: number, text: string];

interface Watcher {
  readonly storeId: string;
  readonly reader: StoreReader;
  /** The last revision sent to the watcher. */
  sentRevision: number;
}

export class StoreServer {
  readonly #context: BaseContext;
  readonly #leaderReports: LeaderReports;
  readonly #watchers = new Map<Connection, Watcher>();

  constructor(context: BaseContext, leaderReports: LeaderReports) {
    this.#context = context;
    this.#leaderReports = leaderReports;
  }

  accept(connection: Connection): ConnectionHandler {
    return {
      onFrame: (frame) => void this.#receive(connection, unpack(frame) as StoreFrame),
      onClose: () => void this.#watchers.delete(connection),
    };
  }

  /** @param change null closes the store's watches, so that clients start over */
  deliver(storeId: string, change: RecentChange | null): void {
    for (const [connection, watcher] of [...this.#watchers]) {
      if (watcher.storeId !== storeId) continue;
      if (change === null) this.#end(connection);
      else if (change.revision > watcher.sentRevision) {
        watcher.sentRevision = change.revision;
        const line = changeLine(change, watcher.reader);
        if (line !== null) sendEvent(connection, line);
      }
    }
  }

  endAll(): void {
    for (const connection of [...this.#watchers.keys()]) this.#end(connection);
  }

  async #receive(connection: Connection, [method, path, body]: StoreFrame): Promise<void> {
    const { pathname, searchParams } = new URL(path, "http://master");
    if (pathname === LEADER_PATH) {
      const respond = (report: LeaderReport): void => reply(connection, [200, JSON.stringify(report)]);
      this.#leaderReports.respondAfter(Number(searchParams.get("after")), respond);
      return;
    }
    if (!pathname.startsWith(STORES_PATH)) {
      reply(connection, await this.#serve([method, path, body], pathname, searchParams));
      return;
    }
    const name = parseStoreName(pathname.slice(STORES_PATH.length), this.#principal());
    if (!name.ok || name.value === null) reply(connection, [400, "Missing store name"]);
    else if (!this.#context.isLeading()) reply(connection, this.#redirect());
    else if (method === "POST") reply(connection, await this.#change(name.value, body, searchParams));
    else await this.#read(connection, name.value, searchParams);
  }

  /** Simulated clients do not authenticate. In a fork of a cluster with authentication, they act as the services. */
  #principal(): string {
    return builtInPrincipalOf(this.#context.master.state()) ?? "";
  }

  async #serve(
    [method, target, body]: StoreFrame,
    path: string,
    query: URLSearchParams,
  ): Promise<StoreResponse> {
    if (!this.#context.isLeading()) return this.#redirect();
    const handler = ENDPOINTS[`${method} ${path}`];
    if (handler === undefined) return [404, `A simulated master does not serve ${method} ${path}`];
    const name = this.#principal();
    const request = {
      method,
      target,
      query,
      body,
      jsonp: null,
      principal: name === "" ? null : { name },
      rest: "",
    };
    const response = await handler({ ...this.#context, gate: ALLOW_ALL_GATE }, request);
    return response.status === 307 ? this.#redirect() : [response.status, String(response.body)];
  }

  async #change(store: StoreName, body: string, query: URLSearchParams): Promise<StoreResponse> {
    const { master } = this.#context;
    const change = parseStoreChange(body);
    if (!change.ok) return [change.error.kind === "malformed" ? 400 : 413, JSON.stringify(change.error)];
    const attempt = parseAttempt(query);
    if (!attempt.ok) return [400, attempt.error];
    if (change.value.dryRun === true) {
      const refusal = checkClaims(master.state(), { store, put: change.value.put });
      return refusal === null
        ? [200, JSON.stringify({ revision: master.state().eventCount })]
        : [409, JSON.stringify({ kind: "claim-refused", ...refusal })];
    }
    const outcome = await master.submit({
      kind: "change-store",
      store,
      adopts: false,
      usesReserve: query.has("reserve"),
      ...change.value,
      ...attempt.value,
    });
    if (outcome.kind === "done" && outcome.reply?.kind === "store-changed")
      return [200, changedJson(master.state(), store, outcome.reply.revision)];
    if (outcome.kind === "not-leader") return [307, outcome.leader ?? ""];
    if (outcome.kind !== "rejected" && outcome.kind !== "done") return [503, outcome.kind];
    // A deposed leader may reject a change that is valid in the current state.
    if (!(await master.confirmRead())) return this.#redirect();
    const [status, refusal] = refusalOf(outcome) ?? [];
    if (status !== undefined) return [status, JSON.stringify(refusal)];
    return [400, outcome.kind === "rejected" ? outcome.rejection.message : ""];
  }

  async #read(connection: Connection, name: StoreName, query: URLSearchParams): Promise<void> {
    const { master, isLeading } = this.#context;
    const isConfirmed = await master.confirmRead();
    if (!isConfirmed || !isLeading()) {
      reply(connection, this.#redirect());
      return;
    }
    const { stores, eventCount } = master.state();
    const reader = { storeName: name.name, prefix: query.get("prefix") ?? "", secrets: PLAINTEXT };
    const keys = query.getAll("key");
    const store = routeStore(master.state(), name, keys.length === 0 ? [reader.prefix] : keys);
    const stored = findStore(stores, store)?.entries;
    const entries =
      keys.length === 0 ? matchingEntries(stored, reader) : keys.flatMap((key) => stored?.get(key) ?? []);
    const time = query.has("time") ? `"clusterTimeMs":${master.now()},` : "";
    const format = query.has("format") ? `"logFormat":${master.state().format},` : "";
    const listing = `${listingHead(master.state(), time + format)}${entries.map((each) => entryJson(each, reader)).join(",")}]}`;
    if (!query.has("watch")) {
      reply(connection, [200, `{${listing}`]);
      return;
    }
    this.#watchers.set(connection, { storeId: storeIdOf(store), reader, sentRevision: eventCount });
    sendEvent(connection, Buffer.from(`{"kind":"listing",${listing}\n`));
    this.#scheduleHeartbeat(connection);
  }

  #scheduleHeartbeat(connection: Connection): void {
    const { clock, master } = this.#context;
    clock.after(HEARTBEAT_INTERVAL_MS, async () => {
      const { eventCount } = master.state();
      if (!this.#watchers.has(connection) || !(await master.confirmRead())) return;
      sendEvent(connection, heartbeatLine(eventCount));
      this.#scheduleHeartbeat(connection);
    });
  }

  #redirect(): StoreResponse {
    const { leader, self } = this.#context.master.status();
    return leader === null || leader === (self as MemberId) ? [503, "no leader"] : [307, leader];
  }

  #end(connection: Connection): void {
    this.#watchers.delete(connection);
    connection.close();
  }
}

function reply(connection: Connection, [status, text]: StoreResponse): void {
  const frame: ResponseFrame = ["answer", 0, status, text];
  connection.send(pack(frame));
}

function sendEvent(connection: Connection, line: Uint8Array): void {
  const frame: ResponseFrame = ["event", "", line];
  connection.send(pack(frame));
}
