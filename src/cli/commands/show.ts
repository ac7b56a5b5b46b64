// The `show` subcommand of the groups whose objects come from a list.
import type { Command, Option } from "commander";
import { isObject } from "../../kernel/is-object.ts";
import { closestMatch } from "../../kernel/suggest.ts";
import { type Setting, withSettings } from "../flags/settings.ts";
import { printResult } from "../output/terminal.ts";

interface Listing<Item, Flags> {
  /** Such as `volume`. */
  readonly noun: string;
  readonly description: string;
  readonly argument: readonly [name: string, description: string];
  readonly options?: readonly Option[];
  fetch(flags: Flags): Promise<readonly Item[]>;
  namesOf(item: Item): readonly string[];
  /** Converts the argument to one of the items' names. */
  resolve?(name: string, items: readonly Item[]): string;
  /** What to do if several items have the name. Default: use an ID. */
  advice?(matches: readonly Item[]): string;
  /** The fields to print. Default: those of `--json`. */
  fieldsOf?(item: Item): object;
}

export function addShow<Item extends object, Flags extends { readonly json?: boolean }>(
  group: Command,
  settings: readonly Setting[],
  listing: Listing<Item, Flags>,
): Command {
  const command = group.command("show");
  for (const option of listing.options ?? []) command.addOption(option);
  return withSettings(command, settings)
    .description(listing.description)
    .argument(listing.argument[0], listing.argument[1])
    .action(async (name: string, flags: Flags) => {
      const item = findItem(name.trim(), await listing.fetch(flags), listing, `see tepui ${group.name()} ls`);
      printResult(flags, item, fieldLines(listing.fieldsOf?.(item) ?? item));
    });
}

function findItem<Item>(
  given: string,
  items: readonly Item[],
  listing: Listing<Item, never>,
  hint: string,
): Item {
  const name = listing.resolve?.(given, items) ?? given;
  const matches = items.filter((item) => listing.namesOf(item).includes(name));
  if (matches.length > 1) {
    const advice = listing.advice?.(matches) ?? `use an ID (${hint})`;
    throw new Error(`"${name}" matches ${matches.length} ${listing.noun}s; ${advice}`);
  }
  if (matches[0] !== undefined) return matches[0];
  const nearest = closestMatch(name, items.flatMap(listing.namesOf));
  throw new Error(
    `${listing.noun} "${name}" not found; ${nearest === null ? hint : `did you mean ${nearest}?`}`,
  );
}

/** Omits empty fields. A field such as `createdAt` is a time. */
export function fieldLines(fields: object): readonly string[] {
  const rows = Object.entries(fields)
    .map(([name, value]) => ({
      label: `${name.replace(/[A-Z]/g, " $&").toLowerCase()}:`,
      text:
        name.endsWith("At") && typeof value === "number" ? new Date(value).toISOString() : formatValue(value),
    }))
    .filter(({ text }) => text !== "");
  const width = rows.reduce((widest, { label }) => Math.max(widest, label.length), 0);
  return rows.map(({ label, text }) => `${label.padEnd(width)}  ${text}`);
}

function formatValue(value: unknown): string {
  if (Array.isArray(value)) return value.map(formatValue).join(", ");
  if (!isObject(value)) return String(value ?? "");
  return Object.entries(value)
    .map(([name, each]) => `${name}:${formatValue(each)}`)
    .join("; ");
}
