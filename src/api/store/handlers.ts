// /tepui/v1/stores/NAME: the HTTP API of the key-value store for frameworks. GET lists entries or, with `watch`,
// streams changes. POST changes several keys atomically. DELETE removes a store.

import type { Chunks } from "../../contract/codec/composer.ts";
import { SECRET_VERSION_KEY_PREFIX } from "../../kernel/secret-versions.ts";
import { diskOutage } from "../../master/leader/disk-outage.ts";
import type { Outcome } from "../../master/types.ts";
import { STORE_LIST_FLAGS } from "../../migrations/contract/capability-flags.ts";
import { routeStore } from "../../migrations/state/secrets.ts";
import { checkClaims } from "../../state/claims/check.ts";
import type { ChangeStore } from "../../state/commands.ts";
import { isSecretStore } from "../../state/secrets/store.ts";
import { findStore, type Store, type StoreName, type StoreValue, storeIdOf } from "../../state/stores.ts";
import { type ApiContext, confirmReply, replyToOutcome, unconfirmedReply } from "../context.ts";
import type { EndpointHandler, PathRequest } from "../endpoints/request.ts";
import { badRequest, jsonReply, longLegacyJson, type Reply, text } from "../http/reply.ts";
import { createTimeSlicer } from "../metrics/time-slicer.ts";
import { authorizeClaims, authorizePins, checkMemberClaims } from "./claims.ts";
import { memberStoreRefusal } from "./member-limits.ts";
import {
  parseAttempt,
  parseStoreChange,
  parseStoreName,
  resolveOwner,
  type StoreChangeRequest,
} from "./request.ts";
import { keyIdOf, type SecretBox, secretLocation } from "./secrets.ts";
import { checkLeaseRelease } from "./services-lease.ts";
import {
  changedView,
  encodeEntries,
  listingHead,
  matchingEntries,
  refusalOf,
  type StoreReader,
} from "./views.ts";
import { changeLine, heartbeatLine, type Watcher } from "./watchers.ts";

type StoreCommand = ChangeStore & StoreChangeRequest;

const NO_KEY =
  "The masters have no store key to encrypt secrets with. Create one with `openssl rand -base64 32 > store.key`, " +
  "copy it to every master, and restart the masters with --store-key store.key";

export const getStores: EndpointHandler = (context, request, { response }) => {
  const { query, principal, rest } = request;
  const name = parseStoreName(rest, resolveOwner(query, principal));
  if (!name.ok) return badRequest(name.error);
  if (name.value === null) return listStores(context, request);
  const reader = createReader(context, request, name.value);
  return query.has("watch")
    ? watch(context, request, {
        name: routeStore(context.master.state(), name.value, [reader.prefix]),
        reader,
        response,
      })
    : listEntries(context, request, name.value, reader);
};

/** Does not await the commit, because a suspended function would retain the body. */
export function changeStore(context: ApiContext, request: PathRequest): Reply | Promise<Reply> {
  const { query, principal, rest, body } = request;
  const name = parseStoreName(rest, resolveOwner(query, principal));
  if (!name.ok) return badRequest(name.error);
  if (name.value === null) return badRequest("Specify the store: /tepui/v1/stores/NAME");
  const change = parseStoreChange(body);
  if (!change.ok) {
    const { kind, message } = change.error;
    return kind === "malformed" ? badRequest(message) : errorJson(413, { kind, message });
  }
  const attempt = parseAttempt(query);
  if (!attempt.ok) return badRequest(attempt.error);
  const command: StoreCommand = {
    kind: "change-store",
    store: name.value,
    ...change.value,
    ...attempt.value,
  };
  // A cancellation skips the checks of claims: it writes no key, and must succeed where the change did not.
  return command.attempt === "cancel"
    ? submitChange(context, request, command)
    : checkAndSubmit(context, request, command);
}

function checkAndSubmit(
  context: ApiContext,
  request: PathRequest,
  command: StoreCommand,
): Reply | Promise<Reply> {
  const { gate, master, secrets } = context;
  const { query, principal } = request;
  const { store } = command;
  const state = master.state();
  const tooOld = checkLeaseRelease(state, command, query.get("client-version"));
  if (tooOld !== null) return badRequest(tooOld);
  const put =
    authorizePins(gate, state, principal, command) ?? authorizeClaims(gate, state, principal, command);
  if ("status" in put) return put;
  const early = replyAboutClaims(context, request, command, put);
  if (early !== null) return early;
  const values = put.map((each) => withRedaction(context, each));
  const sealed = sealSecrets(values, store, secrets);
  if (sealed === null) return badRequest(NO_KEY);
  const usesReserve = query.has("reserve");
  const refusal = put.length === 0 ? undefined : whyFull(context, principal, store, usesReserve);
  if (refusal !== undefined) return errorJson(413, { kind: "too-large", message: refusal });
  const permitted = principal?.role === "member" ? withoutForce(command) : command;
  return submitChange(context, request, { ...permitted, put: sealed, adopts: gate.isSecured, usesReserve });
}

function withoutForce({ forceClaims: _, ...command }: ChangeStore): ChangeStore {
  return command;
}

/** The closure lives until the commit, so it must share no variable with code that has the body. */
function submitChange(
  context: ApiContext,
  { target, principal }: PathRequest,
  command: ChangeStore,
): Promise<Reply> {
  const { store } = command;
  return context.master
    .submit(command)
    .then((outcome) => replyToChange(context, outcome, { target, principal }, store));
}

function whyFull(
  { master }: ApiContext,
  principal: PathRequest["principal"],
  store: StoreName,
  usesReserve: boolean,
): string | undefined {
  const outage = usesReserve ? undefined : diskOutage(master);
  return outage ?? memberStoreRefusal(master.state(), principal, store, usesReserve);
}

/** Returns null if the change is to be applied. */
function replyAboutClaims(
  context: ApiContext,
  { principal, target }: PathRequest,
  { store, dryRun }: StoreCommand,
  put: readonly StoreValue[],
): Reply | Promise<Reply> | null {
  const state = context.master.state();
  const denial = principal?.role === "member" ? checkMemberClaims(state, put) : null;
  if (denial !== null) return text(403, denial);
  if (dryRun !== true) return null;
  const refusal = checkClaims(state, { store, put });
  const reply =
    refusal === null
      ? jsonReply({ revision: state.eventCount })
      : errorJson(409, { kind: "claim-refused", ...refusal });
  return confirmReply(context, reply, target);
}

function replyToChange(
  context: ApiContext,
  outcome: Outcome,
  { target, principal }: Pick<PathRequest, "target" | "principal">,
  store: StoreName,
): Reply | Promise<Reply> {
  if (outcome.kind === "done" && outcome.reply?.kind === "store-changed") {
    const outage = whyFull(context, principal, store, false);
    return jsonReply(changedView(context.master.state(), store, outcome.reply.revision, outage));
  }
  const refusal = refusalOf(outcome);
  if (refusal !== undefined) return confirmReply(context, errorJson(refusal[0], refusal[1]), target);
  return replyToOutcome(context, outcome, jsonReply({}), target);
}

export async function removeStore(context: ApiContext, request: PathRequest): Promise<Reply> {
  const { query, principal, rest, target } = request;
  const name = parseStoreName(rest, resolveOwner(query, principal));
  if (!name.ok) return badRequest(name.error);
  if (name.value === null) return badRequest("Specify the store: /tepui/v1/stores/NAME");
  const outcome = await context.master.submit({ kind: "remove-store", store: name.value });
  return await replyToOutcome(context, outcome, jsonReply({}), target);
}

/** Unlike a secret, a value with a redacted form is never refused: it is protected as far as the cluster can. */
function withRedaction({ secrets }: ApiContext, entry: StoreValue): StoreValue {
  return entry.redacted === undefined || secrets === null ? entry : { ...entry, secret: true };
}

function sealSecrets(
  put: readonly StoreValue[],
  { name }: StoreName,
  secrets: SecretBox | null,
): readonly StoreValue[] | null {
  if (!put.some(({ secret }) => secret === true)) return put;
  if (secrets === null) return null;
  return put.map((each) =>
    each.secret === true
      ? { ...each, value: secrets.seal(each.value, secretLocation(name, each.key)) }
      : each,
  );
}

/** Lists the stores that the principal may use. */
function listStores(context: ApiContext, { principal, target }: PathRequest): Promise<Reply> {
  const { gate, master } = context;
  const stores = [...master.state().stores.all.values()]
    .filter((store) => !isSecretStore(store))
    .filter(({ owner }) =>
      gate.canView(principal, { permission: "use_stores", object: { principal: owner } }),
    )
    .map(({ owner, name, entries, characters, frameworkId }) => ({
      owner,
      name,
      keys: entries.size,
      characters,
      ...(frameworkId === undefined ? {} : { frameworkId }),
    }));
  return confirmReply(context, jsonReply({ stores, ...STORE_LIST_FLAGS }), target);
}

/** Lists the entries that match the prefix, or the requested keys that exist. */
async function listEntries(
  context: ApiContext,
  { target, jsonp, query }: PathRequest,
  name: StoreName,
  reader: StoreReader,
): Promise<Reply> {
  const { master, backlog, clock } = context;
  const state = master.state();
  const entriesFor = (key: string) => findStore(state.stores, routeStore(state, name, [key]))?.entries;
  const keys = query.getAll("key");
  const entries =
    keys.length === 0
      ? matchingEntries(entriesFor(reader.prefix), reader)
      : keys.flatMap((key) => entriesFor(key)?.get(key) ?? []);
  const isConfirmed = master.confirmRead();
  const time = query.has("time") ? `"clusterTimeMs":${master.now()},` : "";
  const format = query.has("format") ? `"logFormat":${master.state().format},` : "";
  const pieces = await encodeEntries(
    `{${listingHead(master.state(), time + format)}`,
    entries,
    "]}",
    reader,
    clock,
  );
  return (await isConfirmed) ? longLegacyJson({ pieces, backlog }, jsonp) : unconfirmedReply(context, target);
}

/** Returns null once the stream has started. */
async function watch(
  context: ApiContext,
  { query, target }: PathRequest,
  options: {
    readonly name: StoreName;
    readonly reader: StoreReader;
    readonly response: Parameters<ApiContext["watchers"]["add"]>[2];
  },
): Promise<Reply | null> {
  const after = query.get("after");
  if (after !== null && !/^\d{1,16}$/.test(after))
    return badRequest('"after" must be a whole number: the revision after which changes are sent');
  if (isSecretStore(options.name) && options.reader.prefix.startsWith(SECRET_VERSION_KEY_PREFIX))
    return badRequest("The replaced values of secrets can be listed, but not watched");
  const { master, watchers } = context;
  const { stores, eventCount } = master.state();
  const store = findStore(stores, options.name);
  const watcher = watchers.add(
    storeIdOf(store ?? options.name),
    options.reader,
    options.response,
    query.get("client-version"),
  );
  if (watcher === null) return text(503, "Too many store watches (STORE_WATCHERS_MAX)");
  const isConfirmed = master.confirmRead();
  const isRecent = after !== null && Number(after) >= stores.forgotten && Number(after) <= eventCount;
  const canResume = isRecent && !needsDroppedKey(context, watcher, Number(after));
  const first = canResume
    ? [...(await changesSince(context, watcher, Number(after))), heartbeatLine(eventCount)]
    : await fullListing(context, store, options.reader);
  if (await isConfirmed) {
    watchers.start(watcher, first, eventCount);
    return null;
  }
  watchers.remove(watcher);
  return unconfirmedReply(context, target);
}

/** Re-encryption leaves the recent changes as they are, so their key may have been dropped since. */
function needsDroppedKey({ master }: ApiContext, { storeId, reader }: Watcher, after: number): boolean {
  const keyIds = reader.secrets?.keyIds();
  if (keyIds === undefined) return false;
  const isUnreadable = ({ secret, value }: StoreValue) => secret === true && !keyIds.includes(keyIdOf(value));
  return [...master.state().stores.recent.values()].some(
    (change) => change.storeId === storeId && change.revision > after && change.put.some(isUnreadable),
  );
}

/** Encodes the changes up to the time of the call. Later changes are buffered for the watcher. */
async function changesSince(
  { clock, master }: ApiContext,
  { storeId, reader }: Watcher,
  after: number,
): Promise<Chunks> {
  const changes = [...master.state().stores.recent.values()].filter(
    (change) => change.storeId === storeId && change.revision > after,
  );
  const pause = createTimeSlicer(clock);
  const lines: Uint8Array[] = [];
  for (const change of changes) {
    const line = changeLine(change, reader);
    if (line !== null) lines.push(line);
    await pause();
  }
  return lines;
}

function fullListing(
  { clock, master }: ApiContext,
  store: Store | undefined,
  reader: StoreReader,
): Promise<Chunks> {
  const head = `{"kind":"listing",${listingHead(master.state())}`;
  return encodeEntries(head, matchingEntries(store?.entries, reader), "]}\n", reader, clock);
}

/** Only the owner can read secrets, whatever permissions others have on its stores. */
function createReader(
  { secrets }: ApiContext,
  { query, principal }: PathRequest,
  { owner, name }: StoreName,
): StoreReader {
  const isOwner = owner === (principal?.name ?? "");
  return { storeName: name, prefix: query.get("prefix") ?? "", secrets: isOwner ? secrets : null };
}

function errorJson(status: number, value: object): Reply {
  return { ...jsonReply(value), status };
}
