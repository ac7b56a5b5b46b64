// Matches a task's name without decoding its TaskInfo, so that many tasks can be searched quickly.
import type { StoredTaskInfo } from "../../kernel/encoded-message.ts";
import { varint } from "../../kernel/varint.ts";

/** Field 1, length-delimited. Encoders write fields in ascending order, so the name comes first. */
const NAME_TAG = 0x0a;

export function taskNameMatcher(name: string): (wire: StoredTaskInfo) => boolean {
  const bytes = Buffer.from(name, "utf8");
  const prefix = Buffer.concat([Buffer.from([NAME_TAG, ...varint(bytes.length)]), bytes]).toString("latin1");
  return (wire) => (typeof wire === "string" ? wire.startsWith(prefix) : wire.name === name);
}
