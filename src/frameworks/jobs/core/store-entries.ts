// The persisted state of the jobs framework: one entry per store key.

import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { type Declaration, digestsIn, needsVolumeOptions } from "../../../kernel/declarations/entry.ts";
import { declareObject } from "../../../kernel/declarations/objects.ts";
import { fromStoredJob, type StoredJob, toStoredJob } from "../definitions/stored.ts";
import type { JobDefinition } from "../definitions/types.ts";
import { jobUsesVolumeOptions } from "../definitions/volumes.ts";
import type { JobProgress, Run, Task } from "./model.ts";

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

export function storeValueOf(entry: JobsStoreEntry): string {
  return JSON.stringify(entry.kind === "job" && entry.value ? toStoredJob(entry.value) : entry.value);
}

/** A task's entry is reached only through its run, so it needs no path. */
export function declarationOf(entry: JobsStoreEntry): Declaration {
  // Every reader needs the framework's id, to find the tasks.
  if (entry.kind === "framework" || entry.value === undefined) return { paths: [] };
  if (entry.kind === "task") return { paths: [] };
  if (entry.kind === "progress") return { paths: [pathOfJob(entry.id)] };
  const [jobId, run] =
    entry.kind === "job" ? [entry.id, entry.value.run] : [entry.value.jobId, entry.value.work];
  const [paths, images] = [[pathOfJob(jobId)], digestsIn([run.docker?.image, run.ucr?.image.id])];
  return {
    paths,
    ...(entry.kind === "job" && declareObject("job", jobId)),
    ...(images.length > 0 && { images }),
    ...needsVolumeOptions(jobUsesVolumeOptions(run)),
  };
}

/**
 * Returns undefined for an unknown key.
 * @param value parsed JSON; it is not validated, because only this framework writes to the store
 */
export function parseStoreEntry(key: string, value: unknown): JobsStoreEntry | undefined {
  const [kind, id = "", index = ""] = key.split("/");
  switch (kind) {
    case "framework":
      return { kind, value: value as string };
    case "job":
      return { kind, id, value: fromStoredJob(value as StoredJob) };
    case "progress":
      return { kind, id, value: value as JobProgress };
    case "run":
      return { kind, id, value: value as Run };
    case "task":
      return { kind, runId: id, index: Number(index), value: value as Task };
    default:
      return undefined;
  }
}
