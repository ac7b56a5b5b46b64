// Turns `--max NAME=VALUE` into the limits of a namespace.
import { InvalidArgumentError } from "commander";
import { limitName, MAXIMA, MAXIMUM_NAMES, type MaximumName } from "../../../access/maxima.ts";
import { DEFAULT_MAXIMA, type NamespaceMaxima } from "../../../access/workload-policy.ts";
import { parseMegabytes } from "../../../kernel/text/sizes.ts";

/** @returns the limit's name and its value, which is undefined for `none` @throws InvalidArgumentError */
export function parseMaxFlag(text: string): readonly [MaximumName, number | undefined] | "defaults" {
  if (/^defaults?$/i.test(text.trim())) return "defaults";
  const [, given, amount = ""] = /^([\w-]+)\s*[=:]\s*(.*)$/.exec(text.trim().toLowerCase()) ?? [];
  const name = MAXIMUM_NAMES.find((each) => each.toLowerCase() === given?.replace(/[-_]/g, ""));
  const value = name === undefined ? undefined : parseAmount(name, amount);
  if (name === undefined || !(amount === "none" || Number.isInteger(value)))
    throw new InvalidArgumentError(
      `"${text}" is not of the form memory=512, memory=8G or memory=none, or the word defaults. The limits are ${MAXIMUM_NAMES.map(limitName).join(", ")}.`,
    );
  // Without a value, this limit would return to its default.
  return [name, name === "revocable" ? (value ?? 100) : value];
}

function parseAmount(name: MaximumName, text: string): number | undefined {
  if (MAXIMA[name].isMegabytes) return parseMegabytes(text);
  const digits = MAXIMA[name].isPercent ? text.replace(/\s*%$/, "") : text;
  return /^\d+$/.test(digits) ? Number(digits) : undefined;
}

/** `defaults` adds only the limits that are missing, so that it lowers none. */
export function changedMaxima(current: NamespaceMaxima, flags: readonly string[]): NamespaceMaxima {
  const parsed = flags.map(parseMaxFlag);
  const all = {
    ...(parsed.includes("defaults") && DEFAULT_MAXIMA),
    ...current,
    ...Object.fromEntries(parsed.filter((each) => each !== "defaults")),
  };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}
