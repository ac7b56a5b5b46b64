// Records are indexed in buckets. All records for one label of a framework share a bucket, so a task needs two index
// entries instead of one per record. A lookup filters the bucket by name.
import { LABEL_CHARACTERS_MAX } from "./limits.ts";
import { joined } from "./records.ts";

/** Names under this label resolve to the agent's address, even if the task has its own. */
export const AGENTS = "slave";
/** An alias of `slave`. */
const AGENTS_TODAY = "agent";

/** @param label the label directly below `parent` */
export function shelfNamed(label: string, parent: string): string {
  // Truncated like a service label, which has a leading underscore.
  return joined(label.slice(0, LABEL_CHARACTERS_MAX - 1), parent);
}

/**
 * Returns `web.marathon` for `web.marathon`, `web.marathon.slave`, `_web._tcp.marathon` and `_http._web._tcp.marathon`.
 */
export function shelfOf(name: string): string {
  const labels = name.split(".");
  if (labels.length > 1 && labels.at(-1) === AGENTS) labels.pop();
  const protocol = labels.findLastIndex((label) => label.startsWith("_"));
  if (protocol < 1) return shelfNamed(labels[0] ?? "", labels.slice(1).join("."));
  return shelfNamed(labels[protocol - 1]?.slice(1) ?? "", labels.slice(protocol + 1).join("."));
}

/** Replaces the `agent` alias with `slave`, which the records use. */
export function recordedName(name: string): string {
  if (name === AGENTS_TODAY) return AGENTS;
  if (name === `_${AGENTS_TODAY}._tcp`) return `_${AGENTS}._tcp`;
  return name.endsWith(`.${AGENTS_TODAY}`) ? `${name.slice(0, -AGENTS_TODAY.length)}${AGENTS}` : name;
}
