// Parsing and formatting of addresses and hosts.

import { describe, expect, it } from "vitest";
import {
  formatAddress,
  ipVersionOf,
  normalizeAddress,
  parseAddress,
  parseHost,
} from "../../../src/kernel/address.ts";
import { fc } from "../../support/seeded.ts";

function parse(text: string, defaultPort: number | null = 5_050): string {
  const address = parseAddress(text, defaultPort);
  return address.ok ? formatAddress(address.value) : `refused: ${address.error}`;
}

describe("an address", () => {
  it.each([
    ["localhost", "localhost:5050"],
    ["localhost:80", "localhost:80"],
    [" M1.Example.:7000\t", "m1.example.:7000"],
    ["http://localhost", "localhost:5050"],
    ["HTTP://10.0.0.1:5050/", "10.0.0.1:5050"],
    ["//10.0.0.1", "10.0.0.1:5050"],
    ["10.0.0.1 : 7000", "10.0.0.1:7000"],
    ["tepui_master-1", "tepui_master-1:5050"],
    ["::1", "[::1]:5050"],
    ["[::1]", "[::1]:5050"],
    ["http://[0:0:0:0:0:0:0:1]:7000/", "[::1]:7000"],
    ["::1:7000", "[::1]:7000"],
    ["FD00::8:800", "[fd00::8:800]:5050"],
    ["fd00:0:0:1:2:3:4:5:7000", "[fd00::1:2:3:4:5]:7000"],
    ["[fd00::8:8000]", "[fd00::8:8000]:5050"],
    ["[::]:0", "[::]:0"],
  ])("%j parses as %s", (text, address) => {
    expect(parse(text)).toBe(address);
  });

  it.each([
    ["", "the host is missing"],
    [":5050", "the host is missing"],
    ["host:", '"" is not a port'],
    ["host:65536", '"65536" is not a port from 0 to 65535'],
    ["host:1.5", '"1.5" is not a port'],
    ["https://host", "not https"],
    ["zk://host:2181/mesos", "not zk"],
    ["host:5050/state", '"5050/state" is not a port'],
    ["host/state", '"host/state" is not a valid hostname'],
    ["user@host", '"user@host" is not a valid hostname'],
    ["a,b", '"a,b" is not a valid hostname'],
    ["10.0.0", '"10.0.0" is not a valid IPv4 address'],
    ["10.0.0.256", '"10.0.0.256" is not a valid IPv4 address'],
    ["[host]:1", '"[host]" is not a valid hostname'],
    ["[::1", '"[:" is not a valid hostname'],
    ["1::2::3", '"1::2:" is not a valid hostname'],
    ["fe80::1%eth0", "one network interface"],
  ])("%j is rejected: %s", (text, reason) => {
    expect(parse(text)).toMatch(/^refused: ".*" is not an address of the form host:port: /);
    expect(parse(text)).toContain(reason);
  });

  it("requires a port if there is no default", () => {
    expect(parse("host", null)).toContain("it has no port");
    expect(parse("::1:5052", null)).toBe("[::1]:5052");
  });

  it("formats IPv6 in the same canonical form as URLs", async () => {
    await fc.assert(
      fc.property(fc.ipV6(), fc.integer({ min: 1, max: 65_535 }), (ip, port) => {
        const { host } = new URL(`ws://[${ip}]:${port === 80 ? 81 : port}`);
        expect(parse(`[${ip}]:${port === 80 ? 81 : port}`)).toBe(host);
        expect(parseHost(ip)).toEqual(parseHost(`[${ip.toUpperCase()}]`));
      }),
    );
  });
});

it("normalizes a stored address", () => {
  expect(["::1:5052", "Host:1", "", "a:b"].map(normalizeAddress)).toEqual([
    "[::1]:5052",
    "host:1",
    "",
    "a:b",
  ]);
});

it("rejects a host with a port", () => {
  for (const text of ["0.0.0.0:5050", "[::]:5050"])
    expect(parseHost(text)).toEqual({ ok: false, error: `"${text}" must not include a port` });
});

it("classifies a host as IPv4, IPv6 or a hostname", () => {
  expect(["10.0.0.1", "::1", "localhost", "1.2.3.4.example"].map(ipVersionOf)).toEqual([4, 6, null, null]);
});
