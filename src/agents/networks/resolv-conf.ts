// Applies DNS settings to a resolv.conf(5). Like Docker's `--dns`, `--dns-search` and `--dns-option`, each setting
// replaces only its own lines.
import type { Dns } from "./results.ts";

/** @param base the file that the container would have otherwise; settings that are absent or empty keep its lines */
export function overrideResolvConf(
  base: string,
  { nameservers = [], domain, search = [], options = [] }: Dns,
): string {
  // The resolver uses the last of `domain` and `search`, so they are one setting. A search list of "." means none.
  const domains = search.filter((name) => name !== ".");
  const replaced = new Set([
    ...(nameservers.length > 0 ? ["nameserver"] : []),
    ...(search.length > 0 || domain !== undefined ? ["domain", "search"] : []),
    ...(options.length > 0 ? ["options"] : []),
  ]);
  const lines = [
    ...base.split("\n").filter((line) => line.trim() !== "" && !replaced.has(fieldsOf(line)[0] ?? "")),
    ...(domain === undefined ? [] : [`domain ${domain}`]),
    ...(domains.length === 0 ? [] : [`search ${domains.join(" ")}`]),
    ...(options.length === 0 ? [] : [`options ${options.join(" ")}`]),
    ...nameservers.map((server) => `nameserver ${server}`),
  ];
  return lines.map((line) => `${line}\n`).join("");
}

/** Puts search domains before those of the file. */
export function withSearchDomains(file: string, first: readonly string[]): string {
  if (first.length === 0) return file;
  const lines = file.split("\n").map(fieldsOf);
  const [, ...others] = lines.findLast(([keyword]) => keyword === "search" || keyword === "domain") ?? [];
  return overrideResolvConf(file, { search: [...new Set([...first, ...others])] });
}

/** Merges repeated keywords, because the resolver would use only the last `search` line. */
export function parseResolvConfLines(lines: readonly string[]): Dns {
  const values = (keyword: string) =>
    lines.map(fieldsOf).flatMap(([first, ...rest]) => (first === keyword ? rest : []));
  return { nameservers: values("nameserver"), search: values("search"), options: values("options") };
}

function fieldsOf(line: string): readonly string[] {
  return line.trim().split(/\s+/);
}
