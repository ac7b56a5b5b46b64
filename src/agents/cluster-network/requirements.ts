// Finds out why a host cannot join the cluster network. The agent and `tepui doctor` use it. It changes nothing.
import type { NetworkConfig } from "../../contract/cluster-network.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { formatSubnet, overlaps, parseSubnet, readRoutes } from "../networks/default-bridge.ts";
import { findPlugin, runNft, runOrThrow } from "../networks/programs.ts";
import { findInstalled } from "../runtimes/programs.ts";
import { CNI_PLUGINS } from "./layout.ts";
import { MARK_STEP, NFT_VERSION_MIN, VXLAN_DEVICE, WIREGUARD_DEVICE } from "./limits.ts";
import { ruleset, setMark } from "./ruleset.ts";

/** Programs and their packages. */
const PROGRAMS = { nft: "nftables", ip: "iproute2", bridge: "iproute2", iptables: "iptables" };
/** Any addresses will do for a dry run of the rules. */
const EXAMPLE = { range: "10.0.0.0/8", virtualRange: "198.18.0.0/15", subnet: "10.0.0.0/24", address: "" };
/** VPN clients replace the default route with two routes of prefix length 1. */
const ROUTE_PREFIX_MIN = 8;
/** As in the blackhole route of an encrypted network. */
const NO_DEVICE = "*";

/** @returns what is missing, as a sentence for the operator, or null */
export async function findMissingRequirement(pluginDirs: readonly string[]): Promise<string | null> {
  for (const [program, name] of Object.entries(PROGRAMS)) {
    if ((await findInstalled(program)) === undefined)
      return `the program "${program}" was not found; install the package ${name}`;
  }
  return await Promise.all(CNI_PLUGINS.map((type) => findPlugin(type, pluginDirs))).then(
    () => null,
    errorMessage,
  );
}

/** @returns why nft or the kernel cannot load the rules, or null. Needs root. */
export async function findUnsupportedRule(): Promise<string | null> {
  const version = /v(\d[\d.]*)/.exec(await runOrThrow(["nft", "--version"]).catch(() => ""))?.[1];
  if (version !== undefined && version.localeCompare(NFT_VERSION_MIN, "en", { numeric: true }) < 0)
    return `nftables ${version} is not supported; install version ${NFT_VERSION_MIN} or newer`;
  const rules = `${ruleset(EXAMPLE)}${setMark(EXAMPLE, MARK_STEP)}`;
  return await runNft(rules, ["--check"]).then(
    () => null,
    (error: unknown) =>
      `nftables ${version ?? "of an unknown version"} or the kernel rejects the rules: ${firstLine(error)}`,
  );
}

/** @returns a sentence that names the first route of this host that overlaps with a range, or null */
export async function findRouteCollision({
  range,
  virtualRange,
}: Pick<NetworkConfig, "range" | "virtualRange">): Promise<string | null> {
  const routes = (await readRoutes())
    .filter(
      ({ device, prefix }) =>
        prefix >= ROUTE_PREFIX_MIN &&
        ![VXLAN_DEVICE, WIREGUARD_DEVICE].includes(device) &&
        !(prefix === 32 && device.startsWith("veth")),
    )
    .filter((route) => route.device !== NO_DEVICE || formatSubnet(route) !== range);
  for (const each of [range, virtualRange]) {
    const route = routes.find((other) => overlaps(other, parseSubnet(each)));
    if (route !== undefined)
      return `the cluster network's range ${each} overlaps with the route ${formatSubnet(route)} on ${route.device}`;
  }
  return null;
}

/** nft repeats the command below each error. */
export function firstLine(error: unknown): string {
  return errorMessage(error).split("\n", 1)[0] ?? "";
}
