// Parsing of CNI configurations and results, the bridge subnet and default DNS settings.
import { describe, expect, test } from "vitest";
import { parseConfiguration } from "../../../../src/agents/networks/configurations.ts";
import { parseRoutes, parseSubnet } from "../../../../src/agents/networks/default-bridge.ts";
import { defaultDnsOf, parseDefaultDns } from "../../../../src/agents/networks/default-dns.ts";
import { addressesIn, dnsIn } from "../../../../src/agents/networks/results.ts";

const read = (config: object) => parseConfiguration(JSON.stringify(config));

describe("a network configuration", () => {
  test("accepts a single plugin or a list, and sorts its versions newest first", () => {
    const single = read({ name: "old", type: "bridge", bridge: "br0" });
    expect(single).toMatchObject({ versions: ["0.1.0"], plugins: [{ type: "bridge", bridge: "br0" }] });
    const plugins = [{ type: "bridge" }, { type: "portmap" }];
    const list = read({
      name: "new",
      cniVersion: "0.4.0",
      cniVersions: ["1.0.0", "0.3.1", "9.0.0"],
      plugins,
    });
    expect(list).toEqual({ name: "new", versions: ["1.0.0", "0.4.0", "0.3.1"], plugins });
  });

  test("is rejected with the reason if invalid", () => {
    expect(() => read({ type: "bridge" })).toThrow("name");
    expect(() => read({ name: "x", type: "../bridge" })).toThrow("type");
    expect(() => read({ name: "x", cniVersion: "2.0.0", type: "bridge" })).toThrow("2.0.0");
    expect(() => read({ name: "x", type: "bridge", args: { "org.apache.mesos": {} } })).toThrow("args");
  });
});

test("reads addresses and name servers from a CNI result of any version", () => {
  const address = { protocol: "IPv4", ip_address: "10.1.0.2" };
  expect(addressesIn({ ips: [{ address: "10.1.0.2/16" }, { address: "fd00::2/64" }] })).toEqual([
    address,
    { protocol: "IPv6", ip_address: "fd00::2" },
  ]);
  expect(addressesIn({ ip4: { ip: "10.1.0.2/16" } })).toEqual([address]);
  expect(dnsIn({ dns: {} })).toEqual({});
  expect(dnsIn({ dns: { search: ["own"] } }, { nameservers: ["10.1.0.9"], search: ["default"] })).toEqual({
    nameservers: ["10.1.0.9"],
    search: ["own"],
  });
  expect(dnsIn({ dns: { nameservers: ["10.1.0.1"] } })?.nameservers).toEqual(["10.1.0.1"]);
});

test("validates a subnet's prefix length and parses the kernel's routing table", () => {
  expect(parseSubnet(" 10.1.2.3/16 ")).toEqual({ address: 10 * 2 ** 24 + 2 ** 16, prefix: 16 });
  for (const text of ["10.1.2.3", "10.1.2.300/16", "10.0.0.0/30", "fd00::/64"]) {
    expect(() => parseSubnet(text)).toThrow(text);
  }
  const table =
    "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\ndocker0\t000011AC\t0\t1\t0\t0\t0\t0000FFFF\n";
  expect(parseRoutes(table)).toEqual([
    { device: "docker0", address: 172 * 2 ** 24 + 17 * 2 ** 16, prefix: 16 },
  ]);
});

test("uses the network's own DNS entry, or else the fallback entry", () => {
  const row = (mode: string, server: string, name?: string) => ({
    network_mode: mode,
    ...(name === undefined ? {} : { network_name: name }),
    dns: { nameservers: [server] },
  });
  const rows = parseDefaultDns(
    JSON.stringify({ mesos: [row("CNI", "1"), row("CNI", "2", "web")], docker: [row("BRIDGE", "3")] }),
  );
  const server = (name: string, docker?: "BRIDGE" | "USER") =>
    defaultDnsOf(rows, { name, info: {}, ...(docker === undefined ? {} : { docker }) })?.nameservers?.[0];
  expect([server("other"), server("web"), server("bridge", "BRIDGE"), server("web", "USER")]).toEqual([
    "1",
    "2",
    "3",
    undefined,
  ]);
  expect(() => parseDefaultDns('{"mesos": [{"network_mode": "CNM"}]}')).toThrow("network_mode");
});
