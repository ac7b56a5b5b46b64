// Reads the kernel's firewall rules with nft and iptables-save.
import { readFile } from "node:fs/promises";
import { parseNftables } from "../../../agents/firewall/nftables.ts";
import type { BaseChain } from "../../../agents/firewall/rules.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { type Finding, finding } from "../finding.ts";
import { installCommand, readProgram } from "../programs.ts";
import { parseIptables } from "./iptables.ts";

/** The output of each program. Omitted if it is not installed or failed. */
export interface Rulesets {
  readonly nft?: string | undefined;
  readonly iptables?: string | undefined;
  readonly ip6tables?: string | undefined;
  readonly legacy?: string | undefined;
}

export async function readBaseChains(): Promise<Result<readonly BaseChain[], Finding>> {
  const legacyTables = await readFile("/proc/net/ip_tables_names", "utf8").catch(() => "");
  const results = await Promise.all([
    readProgram("nft", ["--json", "list", "ruleset"]),
    // Without a table argument, iptables-save loads no kernel modules.
    readProgram("iptables-save", []),
    readProgram("ip6tables-save", []),
    legacyTables.includes("filter") ? readProgram("iptables-legacy-save", []) : null,
  ]);
  const [nft, iptables, ip6tables, legacy] = results.map((result) =>
    result?.ok === true ? result.value : undefined,
  );
  if (nft !== undefined || iptables !== undefined)
    return ok(parseBaseChains({ nft, iptables, ip6tables, legacy }));
  const [reason] = results.flatMap((result) => (result?.ok === false ? result.error : []));
  if (reason !== undefined)
    return err(finding("firewall", "skipped", `cannot read the firewall rules: ${reason}`));
  const commands = [await installCommand(["nftables"])];
  return err(
    finding("firewall", "skipped", "reading the firewall rules requires nft or iptables", { commands }),
  );
}

export function parseBaseChains({
  nft,
  iptables = "",
  ip6tables = "",
  legacy = "",
}: Rulesets): readonly BaseChain[] {
  const usesLegacy = iptables !== "" && !iptables.includes("(nf_tables)") && iptables.includes("*filter");
  const saved = [...parseIptables(iptables, "iptables"), ...parseIptables(ip6tables, "ip6tables")];
  // nft also lists the chains of iptables-nft, but cannot show all their matches.
  const isDuplicate = (chain: BaseChain) =>
    !usesLegacy &&
    /^ip6? filter$/.test(chain.table) &&
    saved.some(({ family, name }) => family === chain.family && name === chain.name);
  return [
    ...saved,
    ...(usesLegacy ? [] : parseIptables(legacy, "iptables-legacy")),
    ...(nft === undefined ? [] : parseNftables(nft).filter((chain) => !isDuplicate(chain))),
  ];
}
