// Parses the filter table in the output of iptables-save.
import {
  type Action,
  type BaseChain,
  type Match,
  matchDevice,
  matchSubnet,
  negateIf,
  type Packet,
  type Rule,
} from "../../../agents/firewall/rules.ts";

type Matcher = (packet: Packet, values: readonly string[]) => Match;

const matchPorts: Matcher = ({ port }, [list = ""]) =>
  list.split(",").some((range) => {
    const [first, last = first] = range.split(":");
    return port >= Number(first) && port <= Number(last);
  });
const matchState: Matcher = (_, [states = ""]) => states.split(",").includes("NEW");

const MATCHERS: Readonly<Record<string, Matcher>> = {
  "-p": ({ protocol }, [name]) => name === protocol || name === "all",
  "-s": ({ source }, [subnet = ""]) => matchSubnet(source, subnet),
  "-d": ({ destination }, [subnet = ""]) => matchSubnet(destination, subnet),
  "-i": ({ device }, [pattern = ""]) => matchDevice(device, pattern),
  "--dport": matchPorts,
  "--dports": matchPorts,
  // Clients use ephemeral ports.
  "--sport": (_, [range = ""]) => (range.includes(":") ? null : false),
  "--state": matchState,
  "--ctstate": matchState,
  "--dst-type": (_, [types = ""]) => types.split(",").includes("LOCAL"),
  "--tcp-flags": (_, [mask = "", flags]) => flags === (mask.includes("SYN") ? "SYN" : "NONE"),
  // IPv6 routing headers, which ufw drops.
  "--rt-type": () => false,
  "--comment": () => true,
  "-m": () => true,
};

const VERDICTS: Readonly<Record<string, Action>> = {
  ACCEPT: { kind: "accept" },
  DROP: { kind: "drop" },
  REJECT: { kind: "drop" },
  RETURN: { kind: "return" },
};

/** @param table the command that changes these rules */
export function parseIptables(
  output: string,
  table: "iptables" | "ip6tables" | "iptables-legacy",
): readonly BaseChain[] {
  const filter = /^\*filter$(.*?)^COMMIT$/ms.exec(output)?.[1] ?? "";
  const chains = new Map([...filter.matchAll(/^:(\S+)/gm)].map(([, name = ""]) => [name, [] as Rule[]]));
  for (const [, chain = "", text = ""] of filter.matchAll(/^-A (\S+) (.*)$/gm)) {
    const rule = parseRule(text.match(/"(?:[^"\\]|\\.)*"|\S+/g) ?? [], chains);
    if (rule !== null) chains.get(chain)?.push(rule);
  }
  return [...filter.matchAll(/^:(INPUT|FORWARD) (\w+)/gm)].map(([, name = "", policy]) => ({
    table,
    name,
    chains,
    hook: name === "INPUT" ? "input" : "forward",
    family: table === "ip6tables" ? 6 : 4,
    policy: policy === "DROP" ? "drop" : "accept",
  }));
}

/** Returns null for a rule that does not affect the verdict, such as LOG. */
function parseRule(words: readonly string[], chains: ReadonlyMap<string, unknown>): Rule | null {
  const end = words.findIndex((word) => word === "-j" || word === "-g");
  const target = end < 0 ? "" : (words[end + 1] ?? "");
  const action = chains.has(target)
    ? ({ kind: words[end] === "-g" ? "goto" : "jump", chain: target } as const)
    : VERDICTS[target];
  if (action === undefined) return null;
  const conditions = words.slice(0, end).flatMap((option, i) => {
    if (!option.startsWith("-")) return [];
    const matcher = MATCHERS[option] ?? (() => null);
    return (packet: Packet) => negateIf(words[i - 1] === "!", matcher(packet, words.slice(i + 1, i + 3)));
  });
  return { conditions, action };
}
