// Removes the containers' iptables chains after `nft list ruleset` has saved them and `nft --file` has loaded them. nft
// translates their rules, iptables then refuses the whole table, and so do the CNI plugins. The other repairs add the
// chains again.
import { overlaps, parseSubnet } from "./default-bridge.ts";
import { iptables } from "./firewall.ts";
import { RULES_OUTPUT_BYTES_MAX } from "./limits.ts";
import { runNft, runProgram } from "./programs.ts";

/** Not CNI-ADMIN, which is the operator's. */
const OWN_CHAIN = /^(TEPUI-|CNI-(HOSTPORT-|DN-|FORWARD$))/;
const TABLES = ["filter", "nat"] as const;

interface Listing {
  readonly table: (typeof TABLES)[number];
  /** The rules with their handles, by chain. */
  readonly chains: ReadonlyMap<string, readonly string[]>;
}

/** Returns whether there were any. Rejects if the chains also serve containers of other networks. */
export async function removeTranslatedRules(): Promise<boolean> {
  if ((await findRefusedTables()).length === 0) return false;
  const listings = await Promise.all(TABLES.map(list));
  const translated: Listing[] = [];
  for (const listing of listings) if (await hasTranslatedChain(listing)) translated.push(listing);
  if (translated.length === 0) return false;
  const foreign = findForeignTarget(listings);
  if (foreign !== undefined)
    throw new Error(
      `nft has loaded saved iptables rules, which iptables cannot read, and they map a port to ${foreign} on another network; remove the tables "ip filter" and "ip nat" from the saved ruleset, and load it again`,
    );
  await runNft(translated.flatMap(removal).join("\n"));
  return true;
}

/** The tables that iptables cannot read, because they have rules that nft has added. */
export async function findRefusedTables(): Promise<readonly string[]> {
  const refused = await Promise.all(TABLES.map((table) => isRefused(table)));
  return TABLES.filter((_, i) => refused[i]);
}

async function isRefused(table: string, ...chain: readonly string[]): Promise<boolean> {
  return (await iptables(["-t", table, "-S", ...chain])).stderr.includes("is incompatible");
}

async function hasTranslatedChain({ table, chains }: Listing): Promise<boolean> {
  for (const name of chains.keys()) if (OWN_CHAIN.test(name) && (await isRefused(table, name))) return true;
  return false;
}

async function list(table: Listing["table"]): Promise<Listing> {
  const argv = ["nft", "--handle", "list", "table", "ip", table];
  const { stdout } = await runProgram(argv, {}, "", RULES_OUTPUT_BYTES_MAX);
  const chains = [...stdout.matchAll(/^\tchain (\S+) \{.*\n((?:\t\t.*\n)*)/gm)];
  return { table, chains: new Map(chains.map(([, name = "", rules = ""]) => [name, rules.split("\n")])) };
}

/** nft drops the comments that name a mapping's network, so only its address tells. */
function findForeignTarget(listings: readonly Listing[]): string | undefined {
  const find = (prefix: string, pattern: RegExp) =>
    listings
      .flatMap(({ chains }) => [...chains])
      .flatMap(([name, rules]) => (name.startsWith(prefix) ? (rules.join().match(pattern) ?? []) : []));
  const subnets = find("TEPUI-", /(?<=ip saddr )[\d.]+\/\d+/g).map(parseSubnet);
  return find("CNI-DN-", /(?<=dnat to )[\d.]+/g).find(
    (address) => !subnets.some((subnet) => overlaps(subnet, parseSubnet(`${address}/29`))),
  );
}

function removal({ table, chains }: Listing): readonly string[] {
  const own = [...chains.keys()].filter((name) => OWN_CHAIN.test(name));
  const jumps = [...chains]
    .filter(([name]) => !OWN_CHAIN.test(name))
    .flatMap(([name, rules]) =>
      rules.flatMap((rule) => {
        const [, target = "", handle] = / jump (\S+) .*# handle (\d+)$/.exec(rule) ?? [];
        return OWN_CHAIN.test(target) ? [`delete rule ip ${table} ${name} handle ${handle}`] : [];
      }),
    );
  return [
    ...jumps,
    ...["flush", "delete"].flatMap((verb) => own.map((name) => `${verb} chain ip ${table} ${name}`)),
  ];
}
