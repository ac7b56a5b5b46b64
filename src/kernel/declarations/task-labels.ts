// Reads labels of a task or of its status as the masters store them.

import { type StoredTaskInfo, toEncodedMessage } from "../encoded-message.ts";
import { type Cursor, nextField } from "./encoded-fields.ts";

/** Protobuf tags of length-delimited fields of TaskInfo, TaskStatus, Labels and Label. */
const TAGS = {
  taskLabels: 10 * 8 + 2,
  statusLabels: 12 * 8 + 2,
  label: 1 * 8 + 2,
  key: 1 * 8 + 2,
  value: 2 * 8 + 2,
};

type Values = readonly (string | undefined)[];

const NONE: Values = [];

export function readTaskLabel(task: StoredTaskInfo, name: string): string | undefined {
  return readTaskLabels(task, [name])[0];
}

/** Returns the values in the order of the names. The last label of a name counts. */
export function readTaskLabels(task: StoredTaskInfo, names: readonly string[]): Values {
  return typeof task === "string" ? encodedLabels(task, TAGS.taskLabels, names) : decodedLabels(task, names);
}

export function readStatusLabel(status: StoredTaskInfo | Uint8Array, name: string): string | undefined {
  const stored = status instanceof Uint8Array ? toEncodedMessage(status) : status;
  return (
    typeof stored === "string"
      ? encodedLabels(stored, TAGS.statusLabels, [name])
      : decodedLabels(stored, [name])
  )[0];
}

interface Labeled {
  readonly labels?: { readonly labels?: readonly { readonly key: string; readonly value?: string }[] };
}

function decodedLabels({ labels }: Labeled, names: readonly string[]): Values {
  return names.map((name) => {
    const label = labels?.labels?.findLast(({ key }) => key === name);
    return label && (label.value ?? "");
  });
}

/** Skips the other fields without decoding them, because every launch and every row of a task list comes here. */
function encodedLabels(message: string, labelsTag: number, names: readonly string[]): Values {
  const cursor = { message, start: 0, at: 0 };
  let values: (string | undefined)[] | undefined;
  while (cursor.at < message.length) {
    if (nextField(cursor) !== labelsTag) continue;
    values ??= names.map(() => undefined);
    const end = Math.min(cursor.at, message.length);
    for (cursor.at = cursor.start; cursor.at < end;)
      if (nextField(cursor) === TAGS.label) readLabel(cursor, names, values);
  }
  return values ?? NONE;
}

function readLabel(cursor: Cursor, names: readonly string[], values: (string | undefined)[]): void {
  const end = Math.min(cursor.at, cursor.message.length);
  let index = -1;
  let value = "";
  for (cursor.at = cursor.start; cursor.at < end;) {
    const tag = nextField(cursor);
    if (tag === TAGS.key) index = names.indexOf(cursor.message.slice(cursor.start, cursor.at));
    else if (tag === TAGS.value) value = cursor.message.slice(cursor.start, cursor.at);
  }
  if (index >= 0) values[index] = value;
}
