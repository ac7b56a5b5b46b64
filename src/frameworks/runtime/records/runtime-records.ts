// The records that the runtime keeps in the store of every framework.

import type { WorkloadClaims } from "../claim-registry.ts";
import type { Finding } from "../survivors.ts";
import { type RecordTypes, recordType } from "./codec.ts";
import { constant, number, record, string, strings } from "./schemas.ts";

export interface RuntimeRecords {
  /** The framework's id. */
  readonly framework: string;
  readonly claims: Omit<WorkloadClaims, "path">;
  readonly survivor: Finding & { readonly agentId: string };
  readonly restore: number;
  readonly inspected: number;
}

export const RUNTIME_RECORDS: RecordTypes<RuntimeRecords> = {
  framework: recordType(string),
  claims: recordType(record({ ports: strings, hostNames: strings }, {})),
  survivor: recordType(
    record(
      { state: constant("adopted", "changed", "orphan"), kind: string, owner: string, agentId: string },
      {},
    ),
  ),
  restore: recordType(number),
  inspected: recordType(number),
};
