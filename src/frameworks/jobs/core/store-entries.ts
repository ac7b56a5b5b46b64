// The persisted state of the jobs framework: one entry per store key.

import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { uploadIdOf } from "../../../contract/container-options/upload-uri.ts";
import { type Declaration, digestsIn } from "../../../kernel/declarations/entry.ts";
import { declareGauges, declareObject } from "../../../kernel/declarations/objects.ts";
import { declareSecrets } from "../../../kernel/secret-versions.ts";
import { fromStoredJob, toStoredJob } from "../../../migrations/frameworks/jobs/definitions/stored.ts";
import { decodeRecord, encodeRecord } from "../../runtime/records/codec.ts";
import type { JobDefinition } from "../definitions/types.ts";
import type { JobProgress, Run, Task } from "./model.ts";
import { JOBS_RECORDS } from "./records.ts";

/** An entry whose `value` is undefined deletes its key. */
export type JobsStoreEntry =
  /** The framework id. */
  | { readonly kind: "framework"; readonly value: string | undefined }
  | { readonly kind: "job"; readonly id: string; readonly value: JobDefinition | undefined }
  | { readonly kind: "progress"; readonly id: string; readonly value: JobProgress | undefined }
  | { readonly kind: "run"; readonly id: string; readonly value: Run | undefined }
  | {
      readonly kind: "task";
      readonly runId: string;
      readonly index: number;
      readonly value: Task | undefined;
    };

export function storeKeyOf(entry: JobsStoreEntry): string {
  if (entry.kind === "framework") return entry.kind;
  if (entry.kind === "task") return `task/${entry.runId}/${entry.index}`;
  return `${entry.kind}/${entry.id}`;
}

export function storeValueOf(entry: JobsStoreEntry, format?: number): string {
  const value = entry.kind === "job" && entry.value ? toStoredJob(entry.value) : entry.value;
  return encodeRecord<unknown>(JOBS_RECORDS[entry.kind], storeKeyOf(entry), value, format);
}

/** A task's entry is reached only through its run, so it needs no path. */
export function declarationOf(entry: JobsStoreEntry): Declaration {
  // Every reader needs the framework's id, to find the tasks.
  if (entry.kind === "framework" || entry.value === undefined) return { paths: [] };
  if (entry.kind === "task") return { paths: [] };
  if (entry.kind === "progress") return { paths: [pathOfJob(entry.id)] };
  const [jobId, run] =
    entry.kind === "job" ? [entry.id, entry.value.run] : [entry.value.jobId, entry.value.work];
  const uploads = run.artifacts.flatMap(({ uri }) => uploadIdOf(uri) ?? []);
  const { isSubmission, end, imageDigest }: Partial<Run> = entry.kind === "run" ? entry.value : {};
  const ofJob = entry.kind === "job" ? entry.value.pinnedImage?.digest : undefined;
  const pinned = end?.outcome === "succeeded" ? undefined : (imageDigest ?? ofJob);
  const images = digestsIn([run.docker?.image, run.ucr?.image.id, pinned, ...uploads]);
  return {
    paths: [pathOfJob(jobId)],
    ...((entry.kind === "job" || isSubmission) && declareObject("job", jobId)),
    ...(images.length > 0 && { images }),
    ...(end === undefined && declareSecrets([run.secretVersions])),
    ...(uploads.length > 0 && end && declareGauges({ "finished-at-ms": Math.ceil(end.at) })),
  };
}

/**
 * Returns undefined for an unknown key.
 * @throws RecordError
 */
export function parseStoreEntry(key: string, value: string): JobsStoreEntry | undefined {
  const [kind, id = "", index = ""] = key.split("/");
  switch (kind) {
    case "framework":
      return { kind, value: decodeRecord(JOBS_RECORDS[kind], { key, value }) };
    case "job":
      return { kind, id, value: fromStoredJob(decodeRecord(JOBS_RECORDS[kind], { key, value })) };
    case "progress":
      return { kind, id, value: decodeRecord(JOBS_RECORDS[kind], { key, value }) };
    case "run":
      return { kind, id, value: decodeRecord(JOBS_RECORDS[kind], { key, value }) };
    case "task":
      return {
        kind,
        runId: id,
        index: Number(index),
        value: decodeRecord(JOBS_RECORDS[kind], { key, value }),
      };
    default:
      return undefined;
  }
}
