// Records are indexed in buckets. All records for one label of a framework share a bucket, so a task needs two index
// entries instead of one per record. A lookup filters the bucket by name.
import { LABEL_CHARACTERS_MAX } from "../limits.ts";
import { joinLabels } from "./records.ts";

/** Names under this label resolve to the agent's address, even if the task has its own. */
export const AGENT_LABEL = "slave";
/** An alias of `slave`. */
const AGENT_LABEL_ALIAS = "agent";

/** @param label the label directly below `parent` */
export function bucketName(label: string, parent: string): string {
  // Truncated like a service label, which has a leading underscore.
  return joinLabels(label.slice(0, LABEL_CHARACTERS_MAX - 1), parent);
}

/**
 * Returns `web.marathon` for `web.marathon`, `web.marathon.slave`, `_web._tcp.marathon` and `_http._web._tcp.marathon`.
 */
export function bucketFor(name: string): string {
  const labels = name.split(".");
  if (labels.length > 1 && labels.at(-1) === AGENT_LABEL) labels.pop();
  const protocol = labels.findLastIndex((label) => label.startsWith("_"));
  if (protocol < 1) return bucketName(labels[0] ?? "", labels.slice(1).join("."));
  return bucketName(labels[protocol - 1]?.slice(1) ?? "", labels.slice(protocol + 1).join("."));
}

/** Replaces the `agent` alias with `slave`, which the records use. */
export function canonicalName(name: string): string {
  if (name === AGENT_LABEL_ALIAS) return AGENT_LABEL;
  if (name === `_${AGENT_LABEL_ALIAS}._tcp`) return `_${AGENT_LABEL}._tcp`;
  return name.endsWith(`.${AGENT_LABEL_ALIAS}`)
    ? `${name.slice(0, -AGENT_LABEL_ALIAS.length)}${AGENT_LABEL}`
    : name;
}
