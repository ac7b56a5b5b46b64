// The persistent objects of the Docker framework other than containers: JSON values under `KIND/NAMESPACE/KEY`.

import { assertDefined } from "../../../kernel/assert.ts";
import { chargeTo, type Declaration } from "../../../kernel/declarations/entry.ts";
import type { ObjectKind } from "../../../kernel/declarations/objects.ts";
import { declareObject } from "../../../kernel/declarations/objects.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import {
  decodeRecord,
  encodeRecord,
  type RecordType,
  type RecordTypes,
} from "../../runtime/records/codec.ts";
import type { StoreEntry } from "../../sdk/index.ts";
import type { Entry } from "../core/store-entries.ts";
import type { Table } from "../engine.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { DOCKER_OBJECT_CHARACTERS_MAX, KEY_CHARACTERS_MAX } from "./limits.ts";

/** Resolves when the write is persisted. */
type Write = (entry: Entry, request: UserRequest | undefined) => Promise<void>;

/** Returns the function that opens a table. A table is parsed when it is first opened. */
export function openTables(
  types: RecordTypes,
  stored: readonly StoreEntry[],
  write: Write,
): <Value>(kind: string) => Table<Value> {
  const tables = new Map<string, Table<unknown>>();
  return <Value>(kind: string) => {
    const open = () => openTable(kind, assertDefined(types[kind], "a table has a schema"), stored, write);
    return tables.getOrInsertComputed(kind, open) as Table<Value>;
  };
}

/** A write that the store rejects would end the term. @throws EngineError 413 */
export function checkStoredSize(value: unknown): void {
  const json = JSON.stringify(value);
  if (json.length <= DOCKER_OBJECT_CHARACTERS_MAX) return;
  throw new EngineError(
    413,
    `the object has ${json.length} characters as JSON; the limit is ${DOCKER_OBJECT_CHARACTERS_MAX}`,
  );
}

/** The tables whose records a namespace owns. */
const OBJECT_KINDS: Readonly<Record<string, ObjectKind>> = {
  services: "swarm-service",
  configs: "docker-config",
  volumes: "docker-volume",
  networks: "docker-network",
};

/** The key of a network is its id. */
function objectOf(table: string, key: string, value: unknown): Declaration {
  const kind = OBJECT_KINDS[table];
  if (kind === undefined) return {};
  return declareObject(kind, kind === "docker-network" ? (value as { readonly name: string }).name : key);
}

function openTable(
  kind: string,
  type: RecordType<unknown>,
  stored: readonly StoreEntry[],
  write: Write,
): Table<unknown> {
  const namespaces = new Map<string, Map<string, unknown>>();
  const set = (namespace: string, key: string, value: unknown): void =>
    void namespaces.set(namespace, (namespaces.get(namespace) ?? new Map()).set(key, value));
  for (const { key, value } of stored) {
    if (!key.startsWith(`${kind}/`)) continue;
    const [namespace = "", ...rest] = key.slice(kind.length + 1).split("/");
    set(namespace, rest.join("/"), decodeRecord(type, { key, value }));
  }
  const list = (namespace: string) => [...(namespaces.get(namespace)?.values() ?? [])];
  return {
    get: (namespace, key) => namespaces.get(namespace)?.get(key),
    list,
    all: () => [...namespaces.keys()].flatMap(list),
    async put(namespace, key, value, { secret = false, request } = {}) {
      const storeKey = `${kind}/${namespace}/${key}`;
      if (storeKey.length > KEY_CHARACTERS_MAX) throw invalid("the name is too long");
      checkStoredSize(value);
      // An invalid record fails only this request. In a write, it would end the term.
      encodeRecord(type, storeKey, value);
      set(namespace, key, value);
      const declares = { ...chargeTo(namespace).declares, ...objectOf(kind, key, value) };
      await write(
        [storeKey, value, secret, Object.keys(declares).length === 0 ? undefined : declares],
        request,
      );
    },
    async delete(namespace, key, { request } = {}) {
      if (namespaces.get(namespace)?.delete(key) === true)
        await write([`${kind}/${namespace}/${key}`, undefined], request);
    },
  };
}
