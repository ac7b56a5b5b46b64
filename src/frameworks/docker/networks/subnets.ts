// Validates a network's `IPAM.Config`, and the static address of an endpoint.
import { isStaticAddress } from "../../../contract/cluster-network.ts";
import { ipVersionOf } from "../../../kernel/address.ts";
import { cidrOf, ipv4ToNumber, numberToIpv4, overlaps, subnetOf } from "../../../kernel/cidr.ts";
import type { Warn } from "../containers/request/decode.ts";
import { invalid } from "../http/errors.ts";
import type { Subnet } from "../model.ts";

export interface IpamConfig {
  readonly Subnet?: string;
  readonly IPRange?: string;
  readonly Gateway?: string;
  readonly AuxiliaryAddresses?: Readonly<Record<string, string>>;
}

export function parseSubnet(configs: readonly IpamConfig[], warn: Warn): Subnet | undefined {
  const config = configs.find(({ Subnet }) => Subnet !== undefined && !Subnet.includes(":"));
  for (const { Subnet } of configs.filter((each) => each !== config))
    warn(`The IPAM.Config ${Subnet ?? "without a subnet"} is ignored: a network has one IPv4 subnet`);
  if (config === undefined) return undefined;
  const { Subnet: text = "", IPRange, Gateway, AuxiliaryAddresses: auxiliary } = config;
  if (!isStaticAddress(text.trim()))
    throw invalid(`invalid subnet ${text}: expected a unicast subnet from /8 to /30, such as 172.20.0.0/24`);
  const cidr = subnetOf(text.trim());
  const first = numberToIpv4(cidrOf(cidr).start + 1);
  const gateway = Gateway?.trim() ?? first;
  const outside = [gateway, ...Object.values(auxiliary ?? {})].find((each) => !isHostOf(cidr, each));
  if (outside !== undefined)
    throw invalid(`invalid address ${outside}: the subnet ${cidr} does not contain it`);
  if (gateway !== first)
    warn(`The gateway ${gateway} does not respond: containers reach their host at ${first}`);
  return {
    cidr,
    gateway,
    ...(IPRange && { range: parseRange(cidr, IPRange.trim()) }),
    ...(auxiliary && { auxiliary }),
  };
}

function parseRange(cidr: string, text: string): string {
  const [, address = ""] = /^(.*)\/(?:[89]|[12]\d|3[0-2])$/.exec(text) ?? [];
  if (ipVersionOf(address) === 4 && overlaps(cidr, address) && cidrOf(text).size <= cidrOf(cidr).size)
    return subnetOf(text);
  throw invalid(`invalid ip-range ${text}: the subnet ${cidr} does not contain it`);
}

function isHostOf(cidr: string, address: string): boolean {
  const { start, size } = cidrOf(cidr);
  const offset = ipv4ToNumber(address) - start;
  return ipVersionOf(address) === 4 && offset > 0 && offset < size - 1;
}

export function checkStaticAddress(subnet: Subnet | undefined, address: string): void {
  if (subnet !== undefined && isHostOf(subnet.cidr, address)) return;
  const problem =
    subnet === undefined
      ? "user specified IP address is supported only when connecting to networks with user configured subnets"
      : `no configured subnet or ip-range contain the IP address ${address}`;
  throw invalid(`invalid endpoint settings:\n${problem}`);
}

export function ipamConfigOf({ cidr, range, gateway, auxiliary }: Subnet): IpamConfig {
  return {
    Subnet: cidr,
    ...(range && { IPRange: range }),
    Gateway: gateway,
    ...(auxiliary && { AuxiliaryAddresses: auxiliary }),
  };
}

export function prefixLengthOf({ cidr }: Subnet): number {
  return Number(cidr.split("/")[1]);
}
