// The workload that a framework declares for a task. The declaration is a label of the TaskInfo, so it needs no event,
// and comes back with the agents' tasks after a restore.
import type { StoredTaskInfo } from "../encoded-message.ts";
import { readTaskLabel } from "./task-labels.ts";

export const WORKLOAD_LABEL = "TEPUI_WORKLOAD";
export const CREATOR_LABEL = "TEPUI_CREATED_BY";

/** What a task belongs to, such as a service or a training run. Its namespace is that of the task's role. */
export interface Workload {
  /** Up to 63 lowercase letters, digits and dashes, such as `service`. */
  readonly kind: string;
  /** `/NAMESPACE/NAME`, or `/NAME` outside a namespace, with any number of further segments. Printable ASCII without spaces. */
  readonly path: string;
}

export const WORKLOAD_PATH_CHARACTERS_MAX = 1_024;

const WORKLOAD = /^([a-z][a-z0-9-]{0,62}):((?:\/[!-.0-~]+)+)$/;

/** Returns the task label that declares the workload. */
export function workloadLabel({ kind, path }: Workload): { readonly key: string; readonly value: string } {
  return { key: WORKLOAD_LABEL, value: `${kind}:${path}` };
}

/** Returns the task label that declares the user whose usage the task counts toward, or none for an unknown user. */
export function creatorLabels(
  user: string | null | undefined,
): readonly { readonly key: string; readonly value: string }[] {
  return user ? [{ key: CREATOR_LABEL, value: user }] : [];
}

/** Returns undefined if the task has no such label, and null if the label is invalid. */
export function readWorkloadLabel(task: StoredTaskInfo): Workload | null | undefined {
  const text = readTaskLabel(task, WORKLOAD_LABEL);
  return text === undefined ? undefined : parseWorkload(text);
}

/** Parses the value of the workload label. Returns null if it is invalid. */
export function parseWorkload(text: string): Workload | null {
  const [, kind, path] = WORKLOAD.exec(text) ?? [];
  const isValid = kind !== undefined && path !== undefined && path.length <= WORKLOAD_PATH_CHARACTERS_MAX;
  return isValid ? { kind, path } : null;
}
