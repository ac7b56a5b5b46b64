// Converts task and framework names to DNS labels by Mesos-DNS' rules, so that existing clients keep working.
import { createHash } from "node:crypto";
import { LABEL_CHARACTERS_MAX } from "../limits.ts";

/** The z-base-32 alphabet. */
const DIGITS = "ybndrfg8ejkmcpqxot1uwisza345h769";
const DIGIT_BITS = 5;
/** The length of the task id's hash in an instance name. */
const HASH_DIGITS = 5;

/**
 * Lower-cases the text, turns dots and underscores into hyphens, and drops all characters except ASCII letters, digits
 * and hyphens.
 */
export function toLabel(text: string): string {
  const cleaned = text
    .toLowerCase()
    .replace(/[._]/g, "-")
    .replace(/[^a-z\d-]/g, "");
  return trimmed(trimmed(cleaned).slice(0, LABEL_CHARACTERS_MAX));
}

function trimmed(label: string): string {
  return label.replace(/^-+|-+$/g, "");
}

/** A framework name may contain dots, which separate labels. Returns "" if no valid characters remain. */
export function toLabels(name: string): string {
  return name
    .split(".")
    .map(toLabel)
    .filter((label) => label !== "")
    .join(".");
}

/** The label of a service or port in an SRV name. The underscore counts toward the length limit. */
export function serviceLabel(label: string): string {
  return `_${label.slice(0, LABEL_CHARACTERS_MAX - 1)}`;
}

/** A label that is unique to one task: `web-jhy6r-s1` runs on agent S1. */
export function instanceLabel(label: string, taskId: string, agentId: string): string {
  const suffix = `-${hashOf(taskId)}-${toLabel(agentId.slice(agentId.lastIndexOf("-") + 1))}`;
  return `${label.slice(0, LABEL_CHARACTERS_MAX - suffix.length)}${suffix}`;
}

function hashOf(taskId: string): string {
  const bits = createHash("sha1").update(taskId).digest().readUInt32BE(0);
  const digit = (_: unknown, i: number) => DIGITS.charAt((bits >>> (32 - DIGIT_BITS * (i + 1))) & 31);
  return Array.from({ length: HASH_DIGITS }, digit).join("");
}
