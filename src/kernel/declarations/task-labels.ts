// Reads one label of a task as the masters store it.
import type { StoredTaskInfo } from "../encoded-message.ts";

export function readTaskLabel(task: StoredTaskInfo, name: string): string | undefined {
  return typeof task === "string" ? encodedLabel(task, name) : decodedLabel(task, name);
}

interface Labeled {
  readonly labels?: { readonly labels?: readonly { readonly key: string; readonly value?: string }[] };
}

function decodedLabel({ labels }: Labeled, name: string): string | undefined {
  const label = labels?.labels?.findLast(({ key }) => key === name);
  return label && (label.value ?? "");
}

/** Protobuf field numbers of TaskInfo, Labels and Label. */
const FIELDS = { taskLabels: 10, labels: 1, key: 1, value: 2 };

/** Skips the other fields without decoding them, because every launch and every row of a task list comes here. */
function encodedLabel(task: string, name: string): string | undefined {
  if (!task.includes(name)) return undefined;
  let found: string | undefined;
  for (const labels of fieldValues(task, FIELDS.taskLabels))
    for (const label of fieldValues(labels, FIELDS.labels))
      if (label.includes(name) && fieldValues(label, FIELDS.key).at(-1) === name)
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
