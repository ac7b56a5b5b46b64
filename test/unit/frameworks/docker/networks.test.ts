// The fields of network and port requests that dockerd accepts and Tepui cannot honor. The rest is in test/docker/cases.
import { expect, test } from "vitest";
import type { Containers } from "../../../../src/frameworks/docker/engine.ts";
import type { ContainerDefinition } from "../../../../src/frameworks/docker/model.ts";
import { parseEndpoint } from "../../../../src/frameworks/docker/networks/endpoints.ts";
import { checkEncryption, parseNetworkRequest } from "../../../../src/frameworks/docker/networks/request.ts";
import { portsOf } from "../../../../src/frameworks/docker/ports/requests.ts";

const BRIDGE = "com.docker.network.bridge";

function warningsOf(body: object, settings: unknown = {}): readonly string[] {
  const warnings: string[] = [];
  const warn = (warning: string) => void warnings.push(warning);
  const request = parseNetworkRequest({ Name: "back", ...body }, warn);
  const network = { ...request, id: "1", namespace: "", createdAt: 0, taskNetwork: "back" };
  parseEndpoint(network, settings, { containers: {} as Containers, warn });
  return warnings;
}

const ipam = (...Config: object[]) => ({ IPAM: { Config } });

test.each([
  [{ EnableIPv6: true }, {}, "EnableIPv6"],
  [{ Ingress: true }, {}, "Ingress"],
  [{ ConfigOnly: true }, {}, "ConfigOnly"],
  [{ ConfigFrom: { Network: "other" } }, {}, "ConfigFrom"],
  [{ Driver: "macvlan" }, {}, "macvlan"],
  [{ IPAM: { Driver: "dhcp" } }, {}, "IPAM.Driver"],
  [{ Options: { [`${BRIDGE}.enable_icc`]: "false" } }, {}, "enable_icc"],
  [{ Options: { [`${BRIDGE}.host_binding_ipv4`]: "127.0.0.1" } }, {}, "host_binding_ipv4"],
  [{ Labels: ["a"] }, {}, "Labels"],
  [{}, { IPAMConfig: { IPv4Address: "10.0.0.2" } }, "user configured subnets"],
  [ipam({ Subnet: "10.0.0.0/24" }), { IPAMConfig: { IPv4Address: "10.0.0.255" } }, "no configured subnet"],
  [ipam({ Subnet: "10.0.0.0" }), {}, "invalid subnet"],
  [ipam({ Subnet: "127.0.0.0/24" }), {}, "invalid subnet"],
  [ipam({ Subnet: "10.0.0.0/24", IPRange: "10.0.0.0/16" }), {}, "invalid ip-range"],
  [ipam({ Subnet: "10.0.0.0/24", Gateway: "10.0.1.1" }), {}, "10.0.1.1"],
  [{}, { MacAddress: "02:00:00:00:00:01" }, "MacAddress"],
  [{}, { DriverOpts: { a: "b" } }, "DriverOpts"],
  [{}, { Aliases: "db" }, "Aliases"],
])("%j with the endpoint %j is refused by name", (body, settings, name) => {
  expect(() => warningsOf(body, settings)).toThrow(name);
});

test("settings that a network works without are warnings, and Go's zero values are not", () => {
  const zeros = { IPAM: { Driver: "default", Options: {}, Config: [] }, ConfigFrom: { Network: "" } };
  expect(warningsOf(zeros, { IPAMConfig: {}, MacAddress: "", IPAddress: "10.0.0.2" })).toEqual([]);
  const body = {
    ...ipam({ Subnet: "fd00::/64" }, { Subnet: " 10.0.0.1/24" }),
    Options: { [`${BRIDGE}.name`]: "br0" },
  };
  expect(warningsOf(body, { Aliases: ["a b"] })).toEqual(
    [`${BRIDGE}.name`, "IPAM.Config", "alias a b"].map((name) => expect.stringContaining(name)),
  );
});

test("the option encrypted is accepted only while the cluster network is encrypted", () => {
  const body = { Name: "back", Options: { encrypted: "" } };
  const request = parseNetworkRequest(body, () => undefined);
  expect(() => checkEncryption(request, {})).toThrow("tepui network encryption on");
  expect(() => checkEncryption(request, { isEncrypted: true })).not.toThrow();
  expect(warningsOf(body)).toEqual([]);
});

test("port bindings are read in their loose forms", () => {
  const read = (PortBindings: object) =>
    portsOf({ config: {}, hostConfig: { PortBindings } } as ContainerDefinition);
  const any = { containerPort: 80, protocol: "tcp", hostIp: "", hostPort: 0 };
  for (const bindings of [{ 80: [{}] }, { "80/TCP": [{ HostPort: "0" }] }, { "80/tcp": [] }])
    expect(read(bindings)).toEqual([any]);
  expect(() => read({ "80/sctp": [{}] })).toThrow("sctp");
  expect(() => read({ 80: [{ HostPort: "65536" }] })).toThrow("65536");
  expect(() => read({ 80: [{ HostIp: "localhost" }] })).toThrow("HostIp");
});
