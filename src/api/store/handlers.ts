// /tepui/v1/stores/NAME: the HTTP API of the key-value store for frameworks. GET lists entries or, with `watch`,
// streams changes. POST changes several keys atomically. DELETE removes a store.
import type { Pieces } from "../../contract/composed.ts";
import { TASK_SECRETS_SINCE } from "../../state/migrations/index.ts";
import { findStore, type Store, type StoreName, storeIdOf } from "../../state/stores.ts";
import { type ApiContext, confirmed, replyToOutcome, unconfirmed } from "../context.ts";
import { badRequest, legacyJson, longLegacyJson, type Reply, text } from "../http/reply.ts";
import { restsOf } from "../metrics/rests.ts";
import type { PathRequest, ReadHandler } from "../paths/request.ts";
import { changeIn, ownerIn, storeIn, type Wanted } from "./request.ts";
import { placeOf, type SecretBox } from "./secrets.ts";
import { listPieces, type Reader, wantedOf } from "./shown.ts";
import { changeLine, heartbeatLine, type Watcher } from "./watchers.ts";

const NO_KEY =
  "The masters have no store key to encrypt secrets with. Create one with `openssl rand -base64 32 > store.key`, " +
  "copy it to every master, and restart the masters with --store-key store.key";

export const showStores: ReadHandler = (context, request, { response }) => {
  const { query, caller, rest } = request;
  const name = storeIn(rest, ownerIn(query, caller));
  if (!name.ok) return badRequest(name.error);
  if (name.value === null) return listOfStores(context, request);
  const reader = readerOf(context, request, name.value);
  return query.has("watch")
    ? watch(context, request, { name: name.value, reader, response })
    : listing(context, request, name.value, reader);
};

export async function changeStore(context: ApiContext, request: PathRequest): Promise<Reply> {
  const { query, caller, rest, body, target } = request;
  const name = storeIn(rest, ownerIn(query, caller));
  if (!name.ok) return badRequest(name.error);
  if (name.value === null) return badRequest("Specify the store: /tepui/v1/stores/NAME");
  const wanted = changeIn(body);
  if (!wanted.ok) {
    const { kind, message } = wanted.error;
    return kind === "malformed" ? badRequest(message) : refusal(413, { kind, message });
  }
  const sealed = withSealed(wanted.value, name.value, context.secrets);
  if (sealed === null) return badRequest(NO_KEY);
  const outcome = await context.master.submit({
    kind: "change-store",
    store: name.value,
    adopts: context.gate.isClosed,
    ...sealed,
  });
  if (outcome.kind === "done" && outcome.reply?.kind === "store-changed")
    return json({ revision: outcome.reply.revision });
  if (outcome.kind === "rejected") {
    const { code, message, keys } = outcome.rejection;
    if (code === "store-conflict")
      return await confirmed(context, refusal(409, { kind: "conflict", keys, message }), target);
    if (code === "store-full")
      return await confirmed(context, refusal(413, { kind: "too-large", message }), target);
  }
  return await replyToOutcome(context, outcome, json({}), target);
}

export async function removeStore(context: ApiContext, request: PathRequest): Promise<Reply> {
  const { query, caller, rest, target } = request;
  const name = storeIn(rest, ownerIn(query, caller));
  if (!name.ok) return badRequest(name.error);
  if (name.value === null) return badRequest("Specify the store: /tepui/v1/stores/NAME");
  const outcome = await context.master.submit({ kind: "remove-store", store: name.value });
  return await replyToOutcome(context, outcome, json({}), target);
}

function withSealed(wanted: Wanted, { name }: StoreName, secrets: SecretBox | null): Wanted | null {
  if (!wanted.put.some(({ secret }) => secret === true)) return wanted;
  if (secrets === null) return null;
  const put = wanted.put.map((each) =>
    each.secret === true ? { ...each, value: secrets.seal(each.value, placeOf(name, each.key)) } : each,
  );
  return { ...wanted, put };
}

/**
 * Lists the stores that the principal may use. `resolvesSecrets` says that every master resolves secret references in
 * tasks.
 */
function listOfStores(context: ApiContext, { caller, target }: PathRequest): Promise<Reply> {
  const { gate, master } = context;
  const stores = [...master.state().stores.all.values()]
    .filter(({ owner }) => gate.sees(caller, { permission: "use_stores", subject: { principal: owner } }))
    .map(({ owner, name, entries, characters, frameworkId }) => ({
      ...{ owner, name, keys: entries.size, characters },
      ...(frameworkId === undefined ? {} : { frameworkId }),
    }));
  const resolvesSecrets = master.state().format >= TASK_SECRETS_SINCE;
  return confirmed(context, json({ stores, resolvesSecrets }), target);
}

/** Lists the entries that match the prefix, or the requested keys that exist. */
async function listing(
  context: ApiContext,
  { target, jsonp, query }: PathRequest,
  name: StoreName,
  reader: Reader,
): Promise<Reply> {
  const { master, backlog, clock } = context;
  const { stores, eventCount } = master.state();
  const store = findStore(stores, name);
  const keys = query.getAll("key");
  const entries =
    keys.length === 0
      ? wantedOf(store?.entries, reader)
      : keys.flatMap((key) => store?.entries.get(key) ?? []);
  const isConfirmed = master.confirmRead();
  const pieces = await listPieces(`{"revision":${eventCount},"entries":[`, entries, "]}", reader, clock);
  return (await isConfirmed) ? longLegacyJson({ pieces, backlog }, jsonp) : unconfirmed(context, target);
}

/** Returns null once the stream has started. */
async function watch(
  context: ApiContext,
  { query, target }: PathRequest,
  of: {
    readonly name: StoreName;
    readonly reader: Reader;
    readonly response: Parameters<ApiContext["watchers"]["add"]>[2];
  },
): Promise<Reply | null> {
  const after = query.get("after");
  if (after !== null && !/^\d{1,15}$/.test(after))
    return badRequest('"after" must be a whole number: the revision after which changes are sent');
  const { master, watchers } = context;
  const { stores, eventCount } = master.state();
  const store = findStore(stores, of.name);
  const watcher = watchers.add(storeIdOf(store ?? of.name), of.reader, of.response);
  if (watcher === null) return text(503, "Too many store watches (STORE_WATCHERS_MAX)");
  const isConfirmed = master.confirmRead();
  const isKnown = after !== null && Number(after) >= stores.forgotten && Number(after) <= eventCount;
  const first = isKnown
    ? [...(await changesSince(context, watcher, Number(after))), heartbeatLine(eventCount)]
    : await wholeStore(context, store, eventCount, of.reader);
  if (await isConfirmed) {
    watchers.begin(watcher, first, eventCount);
    return null;
  }
  watchers.remove(watcher);
  return unconfirmed(context, target);
}

/** Encodes the changes up to the time of the call. Later changes are buffered for the watcher. */
async function changesSince(
  { clock, master }: ApiContext,
  { storeId, reader }: Watcher,
  after: number,
): Promise<Pieces> {
  const changes = [...master.state().stores.recent.values()].filter(
    (change) => change.storeId === storeId && change.revision > after,
  );
  const rest = restsOf(clock);
  const lines: Uint8Array[] = [];
  for (const change of changes) {
    const line = changeLine(change, reader);
    if (line !== null) lines.push(line);
    await rest();
  }
  return lines;
}

function wholeStore(
  { clock }: ApiContext,
  store: Store | undefined,
  revision: number,
  reader: Reader,
): Promise<Pieces> {
  const head = `{"kind":"listing","revision":${revision},"entries":[`;
  return listPieces(head, wantedOf(store?.entries, reader), "]}\n", reader, clock);
}

/** Only the owner can read secrets, whatever permissions others have on its stores. */
function readerOf(
  { secrets }: ApiContext,
  { query, caller }: PathRequest,
  { owner, name }: StoreName,
): Reader {
  const isOwner = owner === (caller?.name ?? "");
  return { storeName: name, prefix: query.get("prefix") ?? "", secrets: isOwner ? secrets : null };
}

function refusal(status: number, value: object): Reply {
  return { ...json(value), status };
}

function json(value: object): Reply {
  return legacyJson(JSON.stringify(value), null);
}
