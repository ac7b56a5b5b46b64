// Redacts the keys and values of stores. Only a valid record of a built-in framework keeps any of its content.
import { deflateRawSync } from "node:zlib";
import { NAMESPACE_SECRET_PREFIX, PINNED_SECRET_PREFIX } from "../../../contract/auth/namespaces.ts";
import { parseStored, readStored, splitKey } from "../../../frameworks/runtime/records/codec.ts";
import { TERM_KEY } from "../../../frameworks/runtime/store-writer.ts";
import { inflate } from "../../../frameworks/services/store/codec.ts";
import { SERVICES_FRAMEWORK } from "../../../kernel/built-in/frameworks.ts";
import { DECLARATION_FIELDS } from "../../../kernel/declarations/entry.ts";
import { isSecretOrVersionKey, SECRET_STORE } from "../../../state/secrets/store.ts";
import { changeIdOf, type Stores } from "../../../state/stores.ts";
import type { Hide } from "./placeholders.ts";
import { layoutOf } from "./records.ts";
import { allow, type Fields, hidden, type Rule, text } from "./rules.ts";
import { redactConfigKey } from "./values.ts";

const CONFIG_KIND = "config";

function redactKey(store: string, key: string, hide: Hide): string {
  if (isSecretOrVersionKey(key) && (store === SERVICES_FRAMEWORK || store === SECRET_STORE.name)) return key;
  const layout = layoutOf(store);
  if (layout === undefined) return hide(key);
  const [kind, id] = splitKey(key);
  if (kind === CONFIG_KIND) return redactConfigKey(key, hide);
  // The key of a cached build is a digest of its commands and arguments.
  if (kind === "builds" && layout.has(kind))
    return `${kind}/${id.replace(/[^/]*$/, (digest) => hide(digest))}`;
  return layout.has(kind) || key === TERM_KEY ? key : hide(key);
}

function redactValue(store: string, key: string, value: string, hide: Hide): string {
  const layout = layoutOf(store);
  const [kind] = splitKey(key);
  if (layout !== undefined && kind === CONFIG_KIND) return `"${btoa(hide(key))}"`;
  const record = layout?.get(kind);
  if (record === undefined || !readStored(record.type, value, inflate).ok) return hide(value);
  const plain = parseStored(value);
  const json = JSON.stringify(record.rule(plain ?? parseStored(value, inflate), hide, {}));
  return plain === undefined ? JSON.stringify({ deflated: deflateRawSync(json).toString("base64") }) : json;
}

/** @param parent a store, or a change of one */
function storeNameIn({ store, storeId, name }: Fields): string {
  if (typeof storeId !== "string") return String(name ?? (store as Fields | undefined)?.name);
  return storeId.endsWith(SECRET_STORE.name)
    ? SECRET_STORE.name
    : storeId.slice(storeId.lastIndexOf("/") + 1);
}

export const storeKeys: Rule = text((key, hide, parent) => redactKey(storeNameIn(parent), key, hide));

const declares = allow(DECLARATION_FIELDS.join(" "));

export const storeEntries: Rule = (entries, hide, parent) => {
  const store = storeNameIn(parent);
  return allow("", {
    declares,
    key: text((key) => redactKey(store, key, hide)),
    value: text((value, _, { key, secret }) =>
      secret === true ? hide(value) : redactValue(store, String(key), value, hide),
    ),
    redacted: text((value, _, { key }) => redactValue(store, String(key), value, hide)),
  })(entries, hide, parent);
};

const storeFields = allow("all recent owner name frameworkId storeId", {
  entries: storeEntries,
  put: storeEntries,
  deleted: storeKeys,
  changeIds: allow("owners lists", { ids: hidden }),
});

/** The result is only fit for a snapshot, which omits the stores' indexes and sizes. */
export const stores: Rule = (value, hide, parent) => {
  const redacted = storeFields(value, hide, parent) as Stores;
  const recent = [...redacted.recent].map(([id, change]) => {
    const { storeId, revision } = change;
    const changeId = id.startsWith(`${storeId}/`) ? hide(id.slice(storeId.length + 1)) : undefined;
    return [changeIdOf(storeId, changeId, revision), change] as const;
  });
  return { ...redacted, recent: new Map(recent) };
};

/** What a deleted namespace has left includes the keys of other frameworks' stores. See `remainKey`. */
export const remains: Rule = text((remain, hide) => {
  const [prefix, store = ""] = /^store entries [^/]*\/([^/]*)\//.exec(remain) ?? [];
  return prefix === undefined ? remain : prefix + redactKey(store, remain.slice(prefix.length), hide);
});

/** A task's reference to a store entry follows the entry's key. */
export const secretReference: Rule = (value, hide) => {
  const { name = "", key } = value as { readonly name?: string; readonly key?: string };
  const path = key ? `${name}/${key}` : name;
  if (path.startsWith(NAMESPACE_SECRET_PREFIX) || path.startsWith(PINNED_SECRET_PREFIX))
    return { name: path };
  const [store, entry] = splitKey(path.replace(/^\//, ""));
  return { name: entry === "" ? hide(path) : `${store}/${redactKey(store, entry, hide)}` };
};
