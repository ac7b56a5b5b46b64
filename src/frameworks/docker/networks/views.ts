// Renders networks, and the network settings of containers.
import type { Container, Endpoint } from "../model.ts";
import { portMapOf } from "../ports/views.ts";
import { digestOf, givesAddress, isAttached, isBuiltIn, type Network } from "./model.ts";
import { ipamConfigOf, prefixLengthOf } from "./subnets.ts";
import { dnsNamesOf } from "./task-networks.ts";

/** Each agent has a /24, whose first address is its own. */
export const PREFIX_LENGTH = 24;

/** The fields that are empty unless the container runs. */
function operationalFields(container: Container, endpoint: Endpoint | undefined) {
  const run = endpoint !== undefined && isAttached(container) ? container.runs.at(-1) : undefined;
  const address = (endpoint !== undefined && givesAddress(endpoint) && run?.ipAddress) || "";
  const subnet = address !== "" && endpoint?.address !== undefined ? endpoint.subnet : undefined;
  return {
    EndpointID: run === undefined ? "" : digestOf(run.taskId, endpoint?.networkId ?? ""),
    Gateway: address.replace(/\d+$/, "1"),
    IPAddress: address,
    IPPrefixLen: address === "" ? 0 : PREFIX_LENGTH,
    ...(subnet && {
      Gateway: subnet.gateway,
      IPAddress: endpoint?.address,
      IPPrefixLen: prefixLengthOf(subnet),
    }),
    IPv6Gateway: "",
    GlobalIPv6Address: "",
    GlobalIPv6PrefixLen: 0,
    MacAddress: "",
  };
}

/** `NetworkSettings.Networks`. The list of containers omits the names. */
export function endpointViews(container: Container, { withNames }: { readonly withNames: boolean }) {
  const views = container.endpoints.map((endpoint) => {
    const { Aliases = null, Links = null } = withNames ? endpoint.settings : {};
    const view = {
      IPAMConfig: endpoint.settings.IPAMConfig ?? null,
      Links,
      Aliases,
      NetworkID: endpoint.networkId,
      ...operationalFields(container, endpoint),
      DriverOpts: null,
      DNSNames: withNames && !isBuiltIn(endpoint) ? dnsNamesOf(container, endpoint) : null,
    };
    return [endpoint.name, view] as const;
  });
  return Object.fromEntries(views);
}

/** `NetworkSettings` of `GET /containers/ID/json`. */
export function networkSettingsOf(container: Container) {
  const bridge = container.endpoints.find(({ name }) => name === "bridge");
  return {
    Bridge: "",
    SandboxID: "",
    SandboxKey: "",
    Ports: portMapOf(container),
    HairpinMode: false,
    LinkLocalIPv6Address: "",
    LinkLocalIPv6PrefixLen: 0,
    SecondaryIPAddresses: null,
    SecondaryIPv6Addresses: null,
    ...operationalFields(container, bridge),
    Networks: endpointViews(container, { withNames: true }),
  };
}

/** @param containers the candidates for `Containers`, which the list of networks leaves empty */
export function networkView(network: Network, range: string | null, containers: readonly Container[] = []) {
  const members = containers.filter(isAttached).flatMap((container) => {
    const endpoint = container.endpoints.find(({ networkId }) => networkId === network.id);
    if (endpoint === undefined || container.definition.isInternal) return [];
    const { EndpointID, MacAddress, IPAddress, IPPrefixLen } = operationalFields(container, endpoint);
    const IPv4Address = IPAddress && `${IPAddress}/${IPPrefixLen}`;
    return [[container.id, { Name: container.name, EndpointID, MacAddress, IPv4Address, IPv6Address: "" }]];
  });
  const shared = range !== null && givesAddress(network) ? [{ Subnet: range }] : null;
  const Config = network.ipam ?? (network.subnet === undefined ? shared : [ipamConfigOf(network.subnet)]);
  return {
    Name: network.name,
    Id: network.id,
    Created: new Date(network.createdAt).toISOString(),
    Scope: network.scope,
    Driver: network.driver,
    EnableIPv6: false,
    IPAM: { Driver: "default", Options: null, Config },
    Internal: network.isInternal,
    Attachable: network.isAttachable,
    Ingress: false,
    ConfigFrom: { Network: "" },
    ConfigOnly: false,
    Containers: Object.fromEntries(members),
    Options: network.options,
    Labels: network.labels,
  };
}
