// Parsing and validation of the master's DNS flags.
import { Command } from "commander";
import { expect, test } from "vitest";
import {
  type DnsFlags,
  dnsSettings,
  toDnsConfig,
} from "../../../../../src/cli/commands/daemons/dns-settings.ts";
import { withSettings } from "../../../../../src/cli/flags/settings.ts";

async function parseFlags(...args: readonly string[]): Promise<DnsFlags> {
  const command = withSettings(new Command("master"), dnsSettings).exitOverride();
  command.configureOutput({ writeErr: () => undefined }).action(() => undefined);
  await command.parseAsync(args, { from: "user" });
  return command.opts<DnsFlags>();
}

test("parses the DNS flags leniently", async () => {
  expect(toDnsConfig(await parseFlags())).toBeNull();
  const args = ["--dns-port", "53", "--dns-domain", ".Prod.Mesos.", "--dns-ip-sources", "Host, netinfo"];
  expect(toDnsConfig(await parseFlags(...args, "--dns-forwarders", "10.0.0.2, [fd00::1]:5353"))).toEqual({
    port: 53,
    httpPort: null,
    domain: "prod.mesos",
    ttl: 5,
    ipSources: ["host", "netinfo"],
    forwarders: [
      { host: "10.0.0.2", port: 53 },
      { host: "fd00::1", port: 5353 },
    ],
  });
  const [some, none] = [
    await parseFlags("--dns-port", "53"),
    await parseFlags("--dns-port", "53", "--dns-forwarders", "None"),
  ];
  expect([toDnsConfig(some)?.forwarders, toDnsConfig(none)?.forwarders]).toEqual([null, []]);
});

test.each([
  ["--dns-port", "0", "from 1 to 65535"],
  ["--dns-domain", "a b", "a domain such as mesos"],
  ["--dns-forwarders", "dns.example", "not an IP address"],
  ["--dns-ip-sources", "netinfo,moon", '"moon" is not one of netinfo, host, mesos, docker'],
])("rejects %s %s with the reason", async (flag, value, reason) => {
  await expect(parseFlags(flag, value)).rejects.toThrow(reason);
});

test("rejects --dns-http-port without --dns-port", async () => {
  const flags = await parseFlags("--dns-http-port", "8123");
  expect(() => toDnsConfig(flags)).toThrow("--dns-http-port requires --dns-port");
});
