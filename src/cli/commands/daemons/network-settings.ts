// Container networking settings of `tepui agent`. The names match Mesos' flags where those exist.
import { InvalidArgumentError } from "commander";
import {
  DEFAULT_CONFIGURATIONS,
  DEFAULT_PLUGINS,
  type NetworkSettings,
  parseDefaultDns,
  parseSubnet,
  type Subnet,
} from "../../../host/containers/networks.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { type FlagsOf, type Setting, validated } from "../../flags/settings.ts";

export const networkSettings = [
  {
    flags: "--network-cni-config-dir <path>",
    description: "directory of CNI network configurations; reloaded at each launch",
    default: DEFAULT_CONFIGURATIONS,
  },
  {
    flags: "--network-cni-plugins-dir <path>",
    description: "colon-separated directories of CNI plugins",
    default: DEFAULT_PLUGINS.join(":"),
  },
  {
    flags: "--bridge-subnet <subnet>",
    description: "IPv4 subnet of the bridge for containers with published ports, such as 10.209.0.0/16",
    defaultText: "a subnet that this machine has no route to",
    parse: parseSubnetFlag,
  },
  {
    flags: "--cluster-network <mode>",
    description:
      "whether the agent joins the cluster network; auto joins unless the agent or all masters have a loopback address",
    choices: ["auto", "on", "off"],
    default: "auto",
  },
  {
    flags: "--default-container-dns <json>",
    description:
      "DNS settings for containers with their own network, in the format of Mesos' --default_container_dns",
    defaultText: "this machine's DNS settings",
    file: "json",
    parse: (text) => validated(text, parseDefaultDns),
  },
] as const satisfies readonly Setting[];

function parseSubnetFlag(text: string): Subnet {
  try {
    return parseSubnet(text);
  } catch (error) {
    throw new InvalidArgumentError(`${errorMessage(error)}.`);
  }
}

export type NetworkFlags = FlagsOf<typeof networkSettings>;

export function toNetworkSettings(flags: NetworkFlags): NetworkSettings {
  return {
    configurations: flags.networkCniConfigDir,
    plugins: flags.networkCniPluginsDir.split(":").filter((dir) => dir !== ""),
    bridgeSubnet: flags.bridgeSubnet ?? null,
    clusterNetwork: flags.clusterNetwork,
    defaultDns: flags.defaultContainerDns === undefined ? [] : parseDefaultDns(flags.defaultContainerDns),
  };
}
