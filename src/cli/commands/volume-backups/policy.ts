// The flags of a volume's backup policy, and its description.
import { InvalidArgumentError } from "commander";
import { parseDurationMs } from "../../../kernel/parse-duration.ts";
import type { BackupPolicy, Retention } from "../../../kernel/volumes/backup-policy.ts";

/** Commander replaces null with an empty string, so 0 stands for `never`. */
export function parseInterval(text: string): number {
  return text.trim().toLowerCase() === "never" ? 0 : parseDuration(text);
}

export function parseDuration(text: string): number {
  const ms = parseDurationMs(text.trim());
  if (ms === null || ms < 1)
    throw new InvalidArgumentError("It must be a duration such as 90s, 15m, 6h or 1d.");
  return Math.round(ms);
}

/** `10` is `last=10`. The masters check the rules' names. */
export function parseRetention(text: string): Retention {
  const rules = text.split(",").map((part) => /^\s*(?:([a-z]+)\s*=\s*)?(\d+)\s*$/.exec(part.toLowerCase()));
  if (rules.includes(null)) throw new InvalidArgumentError("It must be like last=24,daily=7,weekly=4.");
  return Object.fromEntries(rules.map((rule) => [rule?.[1] ?? "last", Number(rule?.[2])]));
}

export function describePolicy({ intervalMs, keep, consistency, command }: BackupPolicy): string {
  const rules = Object.entries(keep).map(([rule, count]) => `${rule}=${count}`);
  const when = intervalMs === null ? "on request" : `every ${formatInterval(intervalMs)}`;
  return `${when}, consistency ${consistency}, keeping ${rules.join()}${command === null ? "" : `, after: ${command}`}`;
}

function formatInterval(ms: number): string {
  const units = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000 });
  const [unit, unitMs] = units.find(([, each]) => ms % each === 0) ?? ["s", 1_000];
  return `${ms / unitMs}${unit}`;
}
