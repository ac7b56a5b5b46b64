// The workload that a framework declares for a task. The declaration is a label of the TaskInfo, so it needs no event,
// passes through older masters, and comes back with the agents' tasks after a restore.
import type { StoredTaskInfo } from "../encoded-message.ts";

export const WORKLOAD_LABEL = "TEPUI_WORKLOAD";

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

/** Returns undefined if the task has no such label, and null if the label is invalid. */
export function readWorkloadLabel(task: StoredTaskInfo): Workload | null | undefined {
  const text = typeof task === "string" ? encodedLabel(task) : decodedLabel(task);
  if (text === undefined) return undefined;
  const [, kind, path] = WORKLOAD.exec(text) ?? [];
  const isValid = kind !== undefined && path !== undefined && path.length <= WORKLOAD_PATH_CHARACTERS_MAX;
  return isValid ? { kind, path } : null;
}

interface Labeled {
  readonly labels?: { readonly labels?: readonly { readonly key: string; readonly value?: string }[] };
}

function decodedLabel({ labels }: Labeled): string | undefined {
  const label = labels?.labels?.findLast(({ key }) => key === WORKLOAD_LABEL);
  return label && (label.value ?? "");
}

/** Protobuf field numbers of TaskInfo, Labels and Label. */
const FIELDS = { taskLabels: 10, labels: 1, key: 1, value: 2 };

/** Skips the other fields without decoding them, because every launch and every row of a task list comes here. */
function encodedLabel(task: string): string | undefined {
  if (!task.includes(WORKLOAD_LABEL)) return undefined;
  let found: string | undefined;
  for (const labels of fieldValues(task, FIELDS.taskLabels))
    for (const label of fieldValues(labels, FIELDS.labels))
      if (label.includes(WORKLOAD_LABEL) && fieldValues(label, FIELDS.key).at(-1) === WORKLOAD_LABEL)
        found = fieldValues(label, FIELDS.value).at(-1) ?? "";
  return found;
}

/** The values of a length-delimited field, in a message with one character per byte. */
function fieldValues(message: string, field: number): readonly string[] {
  const values: string[] = [];
  let at = 0;
  const readVarint = (): number => {
    let value = 0;
    for (let factor = 1; at < message.length; factor *= 128) {
      const byte = message.charCodeAt(at++);
      value += (byte & 127) * factor;
      if (byte < 128) break;
    }
    return value;
  };
  while (at < message.length) {
    const tag = readVarint();
    const wireType = tag % 8;
    if (wireType === 0) readVarint();
    else if (wireType === 1 || wireType === 5) at += wireType === 1 ? 8 : 4;
    else if (wireType === 2) {
      const length = readVarint();
      if (tag === field * 8 + 2) values.push(message.slice(at, at + length));
      at += length;
    } else break;
  }
  return values;
}
