// The schemas of the records in the tables, by the table's name.

import { type RecordTypes, recordType } from "../../runtime/records/codec.ts";
import {
  boolean,
  code,
  constant,
  flag,
  list,
  number,
  record,
  string,
  stringMap,
} from "../../runtime/records/schemas.ts";
import type { CachedBuild } from "../build/cache.ts";
import type { TableName } from "../engine.ts";
import type { Network } from "../networks/model.ts";
import { PORT_RECORD } from "../ports/model.ts";
import type { SecretRecord, StoredFile } from "../swarm/file-stores.ts";
import type { Node } from "../swarm/nodes.ts";
import type { Copy, Origin } from "../uploads/model.ts";
import type { VolumeRecord } from "../volumes/model.ts";
import { subnet } from "./containers.ts";
import { swarmService } from "./swarm-service.ts";

const network = record<Network>(
  {
    id: string,
    namespace: string,
    name: string,
    createdAt: number,
    taskNetwork: string,
    driver: constant("bridge", "overlay", "host", "null"),
    scope: constant("local", "swarm"),
    isInternal: boolean,
    isAttachable: boolean,
    options: stringMap,
    labels: stringMap,
  },
  {
    subnet,
    ipam: list(
      record({}, { Subnet: string, IPRange: string, Gateway: string, AuxiliaryAddresses: stringMap }),
    ),
    warnings: list(string),
    isAdopted: flag,
  },
);

const origin = record<Origin>(
  { user: string, machine: string, path: string, real: string },
  { project: string, directory: string, slot: string },
);

const copy = record<Copy>(
  { subpath: string, reason: code(), origins: list(origin) },
  { isReplaced: flag, isDownloaded: flag, isPrivate: flag },
);

const volume = record<VolumeRecord>(
  { name: string, labels: stringMap, options: stringMap, createdAt: number },
  {
    driver: constant("rbd"),
    uploads: record({ namespace: string, copies: list(copy), usedAtMs: number }, {}),
  },
);

const file = {
  id: string,
  name: string,
  labels: stringMap,
  index: number,
  createdAt: number,
  updatedAt: number,
};

const node = record<Node>(
  {
    id: string,
    hostname: string,
    address: string,
    isActive: boolean,
    cpus: number,
    memoryMb: number,
    attributes: stringMap,
    name: string,
    createdAt: number,
  },
  { missingSince: number },
);

export const TABLE_RECORDS: RecordTypes<Record<TableName, unknown>> = {
  builds: recordType(record<CachedBuild>({ key: string, imageId: string, builtAt: number }, {})),
  configs: recordType(record<StoredFile>(file, { data: string, digest: string })),
  secrets: recordType(record<SecretRecord>(file, { data: string, digest: string, version: number })),
  networks: recordType(network),
  "removed-networks": recordType(network),
  nodes: recordType(node),
  ports: PORT_RECORD,
  services: recordType(swarmService),
  volumes: recordType(volume),
};
