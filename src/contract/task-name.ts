// Whether a task that the cluster carries has a name, without reading all of its TaskInfo: there may be many to look at.
import type { StoredTaskInfo } from "../kernel/encoded.ts";

/** Field 1, a text. Whoever encodes a message writes its fields in their order. */
const NAME_TAG = 0x0a;

export function isTaskCalled(name: string): (wire: StoredTaskInfo) => boolean {
  const bytes = Buffer.from(name, "utf8");
  const begin = Buffer.concat([Buffer.from([NAME_TAG, ...varint(bytes.length)]), bytes]).toString("latin1");
  return (wire) => (typeof wire === "string" ? wire.startsWith(begin) : wire.name === name);
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}
