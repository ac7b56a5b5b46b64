// What every benchmark uses: options with `--help`, and the output of its tables.
import { appendFileSync } from "node:fs";
import { Command } from "commander";
import { type Table, targetsTable, toMarkdown } from "./table.ts";

/** `npm run bench` names a file here, to which the benchmark appends one table per line. */
export const RESULTS_VARIABLE = "TEPUI_BENCH_RESULTS";
/** The name of the running benchmark, for its help. */
export const NAME_VARIABLE = "TEPUI_BENCH_NAME";

type Value = string | number | boolean;
type Widened<T> = T extends boolean ? boolean : T extends number ? number : string;
type Options<T extends Record<string, readonly [Value, string]>> = { [Name in keyof T]: Widened<T[Name][0]> };

/**
 * Exits after `--help` or an invalid option.
 * @param options the default and the description of each; `idleSeconds` becomes `--idle-seconds`
 */
export function parseOptions<const T extends Record<string, readonly [Value, string]>>(
  description: string,
  options: T,
): Options<T> {
  const command = new Command(`npm run bench -- ${process.env[NAME_VARIABLE] ?? ""}`.trimEnd()).description(
    description,
  );
  for (const [name, [initial, help]] of Object.entries(options)) {
    const flag = `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
    const toNumber = (text: string): number =>
      Number(text) >= 0 ? Number(text) : command.error(`${flag} needs a number, not '${text}'`);
    if (typeof initial === "boolean") command.option(flag, help, initial);
    else if (typeof initial === "number") command.option(`${flag} <number>`, help, toNumber, initial);
    else command.option(`${flag} <text>`, help, initial);
  }
  return command.parse().opts();
}

/** The parts that an `--only` option selects: all of them if it is empty. */
export function selectParts<Part extends string>(only: string, parts: readonly Part[]): ReadonlySet<Part> {
  const names = only.split(",").flatMap((name) => name.trim().toLowerCase() || []);
  const unknown = names.find((name) => !parts.some((part) => part === name));
  if (unknown === undefined)
    return new Set(parts.filter((part) => names.length === 0 || names.includes(part)));
  console.error(`--only has the unknown name '${unknown}'; expected one of: ${parts.join(", ")}`);
  process.exit(1);
}

export function report(table: Table): void {
  console.log(`\n${toMarkdown(table)}`);
  if (table.targets !== undefined) console.log(`\n${toMarkdown(targetsTable(table.targets))}`);
  const results = process.env[RESULTS_VARIABLE];
  if (results !== undefined) appendFileSync(results, `${JSON.stringify(table)}\n`);
}
