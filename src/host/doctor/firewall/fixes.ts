// Builds the commands that open a port, for the tool that manages the blocking chain.

import type { BaseChain, Packet } from "../../../agents/firewall/rules.ts";
import type { Remedy } from "../finding.ts";

export interface Opening extends Pick<Packet, "protocol" | "port" | "family"> {
  /** The end of a port range. */
  readonly lastPort?: number;
  /** Restricts the new rule to these addresses, if there are any. */
  readonly sources: readonly string[];
}

/** firewalld has one such chain per zone, and further ones for its policies and for the stages of a zone. */
const ZONE_CHAIN = /^(?:filter_)?IN_(?!policy_|.*_(?:pre|log|deny|allow|post)$)(.+)$/;

export function managerOf({ table, chains }: BaseChain): "ufw" | "firewalld" | "iptables" | "nftables" {
  if (table === "inet firewalld" || chains.has("INPUT_ZONES")) return "firewalld";
  if (chains.has("ufw-user-input") || chains.has("ufw6-user-input")) return "ufw";
  return table.includes(" ") ? "nftables" : "iptables";
}

/** @param path the chains that the blocked packet traverses */
export function openPort(chain: BaseChain, path: readonly string[], opening: Opening): Remedy {
  const { protocol, port, lastPort, family } = opening;
  const ports = (separator: string) => (lastPort === undefined ? port : `${port}${separator}${lastPort}`);
  const sources = opening.sources.length === 0 ? [null] : opening.sources;
  const option = (name: string, value: string | null | undefined) => (value ? ` ${name} ${value}` : "");
  switch (managerOf(chain)) {
    case "ufw":
      return {
        commands: sources.map(
          (source) => `sudo ufw allow${option("from", source)} to any port ${ports(":")} proto ${protocol}`,
        ),
      };
    case "firewalld": {
      const zone = path.map((name) => ZONE_CHAIN.exec(name)?.[1]).findLast((name) => name !== undefined);
      const rules = sources.map((source) =>
        source === null
          ? `--add-port=${ports("-")}/${protocol}`
          : `--add-rich-rule='rule family=ipv${family} source address=${source} port port=${ports("-")} protocol=${protocol} accept'`,
      );
      const add = rules.map((rule) => `sudo firewall-cmd --permanent${option("--zone", zone)} ${rule}`);
      return { commands: [...add, "sudo firewall-cmd --reload"] };
    }
    case "iptables":
      return {
        fix: "Insert a rule, and add it to the rules that are loaded at boot.",
        commands: sources.map(
          (source) =>
            `sudo ${chain.table} -I INPUT${option("-s", source)} -p ${protocol} --dport ${ports(":")} -j ACCEPT`,
        ),
      };
    case "nftables":
      return {
        fix: "Insert a rule, and add it to nftables.conf.",
        commands: sources.map(
          (source) =>
            `sudo nft insert rule ${chain.table} ${chain.name}` +
            `${option(family === 4 ? "ip saddr" : "ip6 saddr", source)} ${protocol} dport ${ports("-")} accept`,
        ),
      };
  }
}
