// Turns `--max NAME=VALUE` into the limits of a namespace.
import { InvalidArgumentError } from "commander";
import { limitName, MAXIMA, MAXIMUM_NAMES, type MaximumName } from "../../../access/maxima.ts";
import { DEFAULT_MAXIMA, type NamespaceMaxima } from "../../../access/workload-policy.ts";

/** @returns the limit's name and its value, which is undefined for `none` @throws InvalidArgumentError */
export function parseMaxFlag(text: string): readonly [MaximumName, number | undefined] | "defaults" {
  if (/^defaults?$/i.test(text.trim())) return "defaults";
  const [, given, amount, unit, percent] =
    /^([\w-]+)\s*[=:]\s*(?:(\d+)\s*(?:([mg])i?b?|(%))?|none)$/.exec(text.trim().toLowerCase()) ?? [];
  const name = MAXIMUM_NAMES.find((each) => each.toLowerCase() === given?.replace(/[-_]/g, ""));
  if (
    name === undefined ||
    (!MAXIMA[name].isMegabytes && unit !== undefined) ||
    (!MAXIMA[name].isPercent && percent !== undefined)
  )
    throw new InvalidArgumentError(
      `"${text}" is not of the form memory=512, memory=8G or memory=none, or the word defaults. The limits are ${MAXIMUM_NAMES.map(limitName).join(", ")}.`,
    );
  return [name, amount === undefined ? undefined : Number(amount) * (unit === "g" ? 1_024 : 1)];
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
