// All records of the Docker framework's store: their encoding and their owners.

import { assertDefined } from "../../../kernel/assert.ts";
import { encodeRecord, type RecordTypes, type StoredText, typeOfKey } from "../../runtime/records/codec.ts";
import { type Ownership, ownersById } from "../../runtime/records/quarantine.ts";
import type { StoreWrite } from "../../runtime/store-writer.ts";
import { containerIdOf } from "../core/step.ts";
import type { Entry } from "../core/store-entries.ts";
import { STATE_PREFIX } from "../core/store-entries.ts";
import { AUTHORITY } from "../hosting/authority.ts";
import { PORTS_TABLE } from "../ports/model.ts";
import { CONTAINER_RECORDS } from "./containers.ts";
import { TABLE_RECORDS } from "./tables.ts";

export const DOCKER_RECORDS: RecordTypes = { ...CONTAINER_RECORDS, ...TABLE_RECORDS, pki: AUTHORITY };

export function encodeEntry([key, value, isSecret, declares]: Entry, format?: number): StoreWrite {
  if (value === undefined) return [key, undefined];
  const json = encodeRecord(
    assertDefined(typeOfKey(DOCKER_RECORDS, key), "a record has a schema"),
    key,
    value,
    format,
  );
  if (isSecret === true) return [key, { value: json, secret: true, ...(declares && { declares }) }];
  return [key, declares === undefined ? json : { value: json, declares }];
}

/**
 * The owners are the namespaces, because the containers of one share names, addresses and volumes. Nodes and published ports
 * have no owner, so the ports of a quarantined namespace stay reserved and forwarded.
 */
export function dockerOwnership(entries: readonly StoredText[]): Ownership {
  const namespaceOf = ownersById(entries, STATE_PREFIX, "namespace");
  return {
    ownersOf({ key }) {
      const [kind = "", id = ""] = key.split("/");
      if (Object.hasOwn(TABLE_RECORDS, kind)) return kind === PORTS_TABLE || kind === "nodes" ? [] : [id];
      const namespace = Object.hasOwn(CONTAINER_RECORDS, kind) ? namespaceOf.get(id) : undefined;
      return namespace === undefined ? [] : [namespace];
    },
    ownerOfTask: (taskId) => namespaceOf.get(containerIdOf(taskId)),
    describe: (namespace) =>
      namespace === "" ? "Docker outside namespaces" : `Docker in the namespace ${namespace}`,
  };
}
