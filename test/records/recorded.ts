// The records that earlier releases wrote, as `record.ts` saved them, and the schemas of their stores.
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { DOCKER_RECORDS } from "../../src/frameworks/docker/records/layout.ts";
import { JOBS_RECORDS } from "../../src/frameworks/jobs/core/records.ts";
import { PKI } from "../../src/frameworks/kubernetes/pki/pki.ts";
import { CORE_RECORDS } from "../../src/frameworks/kubernetes/records/executors.ts";
import { REGISTRY_RECORDS } from "../../src/frameworks/kubernetes/records/registry.ts";
import type { RecordTypes } from "../../src/frameworks/runtime/records/codec.ts";
import { RUNTIME_RECORDS } from "../../src/frameworks/runtime/records/runtime-records.ts";
import type { StoreEntry } from "../../src/frameworks/sdk/index.ts";
import { SERVICES_RECORDS } from "../../src/frameworks/services/store/records.ts";

export const RECORDED_RELEASES = readdirSync(import.meta.dirname)
  .filter((file) => file.endsWith(".jsonl"))
  .map((file) => basename(file, ".jsonl"));

export const TYPES_BY_STORE: Readonly<Record<string, RecordTypes>> = {
  marathon: { ...RUNTIME_RECORDS, ...SERVICES_RECORDS },
  jobs: JOBS_RECORDS,
  docker: { ...RUNTIME_RECORDS, ...DOCKER_RECORDS },
  kubernetes: { ...RUNTIME_RECORDS, ...REGISTRY_RECORDS },
  "kubernetes-dev": { ...CORE_RECORDS, pki: PKI },
};

/** A key may occur several times. */
export function recorded(release: string, store: string): readonly StoreEntry[] {
  const lines = readFileSync(join(import.meta.dirname, `${release}.jsonl`), "utf8")
    .trim()
    .split("\n");
  return lines
    .map((line) => JSON.parse(line))
    .filter((each) => each.store === store)
    .map(({ key, value }) => ({ key, value, version: 1 }));
}
