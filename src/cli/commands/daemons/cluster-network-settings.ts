// Cluster network settings of `tepui master`.
import { InvalidArgumentError } from "commander";
import { isSpecialUse, overlaps, parseCidr } from "../../../kernel/cidr.ts";
import type { Settings } from "../../../state/commands.ts";
import { RANGE_DEFAULT } from "../../../state/network/limits.ts";
import type { FlagsOf, Setting } from "../../flags/settings.ts";

const OFF = "off";
const PREFIX_MIN = 8;
const PREFIX_MAX = 24;

export const clusterNetworkSettings = [
  {
    flags: "--cluster-network <range>",
    description: `IPv4 range of containers on the cluster network, of which each agent gets a /24; "off" disables the network. A new cluster gets ${RANGE_DEFAULT}`,
    parse: (text: string) => (text.trim().toLowerCase() === OFF ? OFF : parseRange(text)),
  },
  {
    flags: "--virtual-address-range <range>",
    description: "IPv4 range of the services' virtual addresses",
    default: "198.18.0.0/15",
    parse: parseRange,
  },
  {
    flags: "--encrypt-network",
    description:
      "encrypt the cluster network with WireGuard; ignored once the log has a setting, which tepui network encryption changes",
  },
] as const satisfies readonly Setting[];

export type ClusterNetworkFlags = FlagsOf<typeof clusterNetworkSettings>;

/** Returns the network's fields of the master's settings. @throws Error */
export function toNetworkSettings(flags: ClusterNetworkFlags): Pick<Settings, "network" | "encryptNetwork"> {
  const { clusterNetwork: range = RANGE_DEFAULT, virtualAddressRange: virtualRange } = flags;
  if (range === OFF && flags.encryptNetwork === true)
    throw new Error("--encrypt-network cannot be combined with --cluster-network off");
  if (range === OFF) return {};
  if (overlaps(range, virtualRange))
    throw new Error(`--cluster-network ${range} overlaps with --virtual-address-range ${virtualRange}`);
  const network = {
    range,
    virtualRange,
    ...(flags.clusterNetwork === undefined && { isDefaultRange: true as const }),
  };
  return { network, ...(flags.encryptNetwork === true && { encryptNetwork: true }) };
}

function parseRange(text: string): string {
  const range = text.trim();
  const prefix = Number(range.split("/")[1]);
  if (parseCidr(range) === null || prefix < PREFIX_MIN || prefix > PREFIX_MAX)
    throw new InvalidArgumentError(
      `It must be an IPv4 range such as ${RANGE_DEFAULT}, with a prefix length from ${PREFIX_MIN} to ${PREFIX_MAX} and no bits set after the prefix.`,
    );
  if (isSpecialUse(range))
    throw new InvalidArgumentError("It must not include loopback, link-local or multicast addresses.");
  return range;
}
