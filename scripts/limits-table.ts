// Updates the values in docs/reference/limits.md from the code. With `--all`, it prints every limit instead, including internal
// ones; further arguments are search terms that a line must all contain.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { allLimits, type Limit } from "./limits.ts";

const PAGE = join(import.meta.dirname, "..", "docs", "reference", "limits.md");
/** A table row: description, value, constant name. */
const ROW = /^\| (.+) \| (.*) \| `(\w+)` \|$/gm;
/** If several modules define a name, the page refers to the master's. */
const NON_MASTER_MODULES = /^(agents|frameworks)\b/;

const KIB = 1024;
const BYTES = [
  { name: "GiB", size: KIB ** 3 },
  { name: "MiB", size: KIB ** 2 },
  { name: "KiB", size: KIB },
];
const SECOND_MS = 1_000;
const TIMES = [
  { name: "days", size: 86_400 * SECOND_MS },
  { name: "h", size: 3_600 * SECOND_MS },
  { name: "min", size: 60 * SECOND_MS },
  { name: "s", size: SECOND_MS },
];

export function currentPage(): string {
  return readFileSync(PAGE, "utf8");
}

/** Returns the page with current values. @throws if it names an unknown limit */
export async function pageWithLimits(page: string): Promise<string> {
  const limits = await allLimits();
  return page.replaceAll(ROW, (_, description: string, _old: string, name: string) => {
    const same = limits.filter((limit) => limit.name === name);
    const limit = same.find(({ module }) => !NON_MASTER_MODULES.test(module)) ?? same[0];
    if (limit === undefined) throw new Error(`docs/reference/limits.md names the unknown limit ${name}`);
    return `| ${description} | ${formatLimit(limit)} | \`${name}\` |`;
  });
}

function formatLimit({ name, value }: Limit): string {
  if (typeof value !== "number") return String(value);
  const units = name.includes("BYTES") ? BYTES : name.includes("_MS") ? TIMES : [];
  const unit = units.find(({ size }) => value % size === 0);
  const rest = units === BYTES ? " bytes" : units === TIMES ? " ms" : "";
  if (unit === undefined) return `${grouped(value)}${rest}`;
  return `${grouped(value / unit.size)} ${unit.name}`.replace(/^1 days$/, "1 day");
}

/** Adds thousands separators: 1,500,000. */
function grouped(value: number): string {
  return String(value).replaceAll(/\B(?=(\d{3})+$)/g, ",");
}

async function printAll(terms: readonly string[]): Promise<void> {
  for (const { module, name, value, text } of await allLimits()) {
    const line = `${module} ${name} = ${value}  ${text}`;
    if (terms.every((word) => line.toLowerCase().includes(word.toLowerCase()))) console.log(line);
  }
}

if (import.meta.main) {
  const [option, ...terms] = process.argv.slice(2);
  if (option === "--all") await printAll(terms);
  else writeFileSync(PAGE, await pageWithLimits(currentPage()));
}
