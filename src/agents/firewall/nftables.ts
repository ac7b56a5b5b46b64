// Parses the output of `nft --json list ruleset`. The format is described in libnftables-json(5).
import {
  type Action,
  anyMatch,
  type BaseChain,
  type Match,
  matchDevice,
  matchSubnet,
  negateIf,
  type Packet,
  type Rule,
} from "./rules.ts";

interface TableObject {
  readonly family: string;
  readonly table: string;
}

interface Item {
  readonly chain?: TableObject & { readonly name: string; readonly hook?: string; readonly policy?: string };
  readonly rule?: TableObject & { readonly chain: string; readonly expr: readonly Statement[] };
  readonly set?: TableObject & { readonly name: string; readonly elem?: readonly Value[] };
}

interface Statement {
  readonly match?: { readonly op: string; readonly left: Key; readonly right: Value };
  readonly vmap?: {
    readonly key: Key;
    readonly data: string | { readonly set: readonly (readonly [Value, Statement])[] };
  };
  readonly jump?: { readonly target: string };
  readonly goto?: { readonly target: string };
}

interface Key {
  readonly meta?: { readonly key: string };
  readonly ct?: { readonly key: string };
  readonly payload?: { readonly protocol?: string; readonly field?: string };
}

type Value = string | number | readonly Value[] | Compound;

interface Compound {
  readonly set?: readonly Value[];
  readonly range?: readonly [Value, Value];
  readonly prefix?: { readonly addr: string; readonly len: number };
  readonly elem?: { readonly val: Value };
}

/** Returns the elements of a named set of the rule's table. */
type Sets = (name: string) => readonly Value[] | undefined;
type Condition = Rule["conditions"][number];

const FAMILIES: Readonly<Record<string, 4 | 6 | null>> = { ip: 4, ip6: 6, inet: null };
const WITHOUT_EFFECT = ["counter", "log", "mangle"];

export function parseNftables(output: string): readonly BaseChain[] {
  const items = (JSON.parse(output) as { readonly nftables: readonly Item[] }).nftables;
  return items.flatMap(({ chain: base }) => {
    const family = FAMILIES[base?.family ?? ""];
    const hook = base?.hook;
    if (base === undefined || family === undefined || (hook !== "input" && hook !== "forward")) return [];
    const isInTable = (each: TableObject) => each.family === base.family && each.table === base.table;
    const named = new Map(
      items.flatMap(({ set }) => (set && isInTable(set) ? [[set.name, set.elem ?? []]] : [])),
    );
    const chains = new Map<string, Rule[]>();
    for (const { rule } of items) {
      if (rule === undefined || !isInTable(rule)) continue;
      const rules = chains.get(rule.chain) ?? [];
      for (const each of parseRule(rule.expr, (name) => named.get(name))) rules.push(each);
      chains.set(rule.chain, rules);
    }
    const policy = base.policy === "drop" ? "drop" : "accept";
    return { table: `${base.family} ${base.table}`, name: base.name, hook, family, policy, chains };
  });
}

/** A verdict map becomes one rule per element. */
function parseRule(statements: readonly Statement[], sets: Sets): readonly Rule[] {
  const conditions: Condition[] = [];
  for (const statement of statements) {
    const { match, vmap } = statement;
    const action = parseAction(statement);
    if (action !== null) return [{ conditions, action }];
    if (vmap !== undefined) {
      // The elements of a named map are not modeled, so it may accept anything.
      if (typeof vmap.data === "string")
        return [{ conditions: [...conditions, () => null], action: { kind: "accept" } }];
      return vmap.data.set.flatMap(([right, verdict]) =>
        parseRule([{ match: { op: "==", left: vmap.key, right } }, verdict], sets).map((rule) => ({
          ...rule,
          conditions: [...conditions, ...rule.conditions],
        })),
      );
    }
    if (match !== undefined) conditions.push((packet) => evaluateMatch(match, packet, sets));
    else if (!WITHOUT_EFFECT.some((name) => name in statement)) conditions.push(() => null);
  }
  return [];
}

function parseAction(statement: Statement): Action | null {
  if (statement.jump !== undefined) return { kind: "jump", chain: statement.jump.target };
  if (statement.goto !== undefined) return { kind: "goto", chain: statement.goto.target };
  if ("accept" in statement) return { kind: "accept" };
  if ("drop" in statement || "reject" in statement) return { kind: "drop" };
  return "return" in statement ? { kind: "return" } : null;
}

function evaluateMatch(
  { op, left, right }: NonNullable<Statement["match"]>,
  packet: Packet,
  sets: Sets,
): Match {
  const { protocol } = left.payload ?? {};
  // A match on a header implies its protocol, even if it is negated.
  const headers = ["th", "ether", packet.protocol, packet.family === 4 ? "ip" : "ip6"];
  if (protocol !== undefined && !headers.includes(protocol)) return false;
  if (!["==", "!=", "in"].includes(op)) return null;
  const key = left.payload?.field ?? left.meta?.key ?? `ct ${left.ct?.key}`;
  return negateIf(op === "!=", matchValue(key, right, packet, sets));
}

function matchValue(key: string, value: Value, packet: Packet, sets: Sets): Match {
  const matchAny = (values: readonly Value[] | undefined) =>
    values === undefined ? null : anyMatch(values.map((each) => matchValue(key, each, packet, sets)));
  if (typeof value === "string" && value.startsWith("@")) return matchAny(sets(value.slice(1)));
  if (typeof value !== "object") return matchScalar(key, String(value), packet);
  if (Array.isArray(value)) return matchAny(value);
  const { set, range, prefix, elem } = value as Compound;
  if (prefix !== undefined) return matchScalar(key, `${prefix.addr}/${prefix.len}`, packet);
  if (range !== undefined && key === "dport")
    return packet.port >= Number(range[0]) && packet.port <= Number(range[1]);
  return matchAny(elem === undefined ? set : [elem.val]);
}

function matchScalar(key: string, value: string, packet: Packet): Match {
  switch (key) {
    case "dport":
      return value === String(packet.port);
    case "saddr":
      return matchSubnet(packet.source, value);
    case "daddr":
      return matchSubnet(packet.destination, value);
    case "iif":
    case "iifname":
      return matchDevice(packet.device, value);
    case "l4proto":
    case "protocol":
    case "nexthdr":
      return [packet.protocol, packet.family === 4 ? "ip" : "ip6"].includes(value);
    case "nfproto":
      return value === `ipv${packet.family}`;
    case "ct state":
      return value === "new";
    // Clients use ephemeral ports, and the first packet has no conntrack status such as dnat.
    case "sport":
    case "ct status":
      return false;
    default:
      return null;
  }
}
