// The files in rulesets/ are the output of iptables-save 1.8.9 and nft 1.0.6 after ufw 0.36, firewalld 1.3, iptables and
// nft were configured to accept 5050, 53 and 31000-32000 from anywhere, and 5052 from 10.0.0.2.
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { checkTraffic, type Traffic } from "../../../../src/host/doctor/firewall/check.ts";
import {
  checkClusterForwarding,
  checkContainerDns,
  checkForwarding,
} from "../../../../src/host/doctor/firewall/forwarding.ts";
import { parseBaseChains } from "../../../../src/host/doctor/firewall/read.ts";

const read = (name: string) => readFileSync(new URL(`rulesets/${name}.txt`, import.meta.url), "utf8");

const HOSTS = {
  ufw: parseBaseChains({ iptables: read("ufw.iptables-save"), nft: read("ufw.nft") }),
  firewalld: parseBaseChains({ nft: read("firewalld.nft") }),
  iptables: parseBaseChains({ iptables: read("iptables.iptables-save") }),
  nftables: parseBaseChains({ nft: read("nftables.nft") }),
};

function check(tool: keyof typeof HOSTS, port: number, more: Partial<Traffic> = {}) {
  const defaults = {
    name: "test",
    family: 4,
    protocol: "tcp",
    destination: "10.0.0.1",
    arrivesOn: "eth0",
  } as const;
  return checkTraffic(HOSTS[tool], { ...defaults, peers: ["10.0.0.2"], sources: [], port, ...more });
}

describe.each([
  [
    "ufw",
    "sudo ufw allow to any port 5051 proto tcp",
    "sudo ufw allow from 10.0.0.3 to any port 5052 proto tcp",
  ],
  [
    "firewalld",
    "sudo firewall-cmd --permanent --zone public --add-port=5051/tcp",
    "sudo firewall-cmd --permanent --zone public --add-rich-rule='rule family=ipv4 source address=10.0.0.3 port port=5052 protocol=tcp accept'",
  ],
  [
    "iptables",
    "sudo iptables -I INPUT -p tcp --dport 5051 -j ACCEPT",
    "sudo iptables -I INPUT -s 10.0.0.3 -p tcp --dport 5052 -j ACCEPT",
  ],
  [
    "nftables",
    "sudo nft insert rule inet filter input tcp dport 5051 accept",
    "sudo nft insert rule inet filter input ip saddr 10.0.0.3 tcp dport 5052 accept",
  ],
] as const)("%s", (tool, openForAll, openForPeer) => {
  test("open ports and ranges give no finding", () => {
    expect([
      ...check(tool, 5050),
      ...check(tool, 5052),
      ...check(tool, 53, { protocol: "udp" }),
      ...check(tool, 31_000, { lastPort: 32_000 }),
    ]).toEqual([]);
  });

  test("a port that masters need is a failure, with the tool's command", () => {
    const findings = check(tool, 5051);
    expect(findings).toMatchObject([
      { status: "failure", message: `${tool} blocks port 5051/tcp (test) from 10.0.0.2` },
    ]);
    expect(findings[0]?.commands?.[0]).toBe(openForAll);
  });

  test("the Raft port is opened only for the master that is blocked", () => {
    const peers = ["10.0.0.2", "10.0.0.3"];
    expect(check(tool, 5052, { peers, sources: peers })[0]?.commands?.[0]).toBe(openForPeer);
  });

  test("a rule for one protocol, or for a part of a range, is not enough", () => {
    expect(check(tool, 5050, { protocol: "udp" })).toMatchObject([{ status: "failure" }]);
    expect(check(tool, 31_000, { lastPort: 33_000 })).toMatchObject([{ status: "failure" }]);
  });

  test("a rule that depends on an unknown source is skipped, not passed", () => {
    expect(check(tool, 5052, { peers: [] })).toMatchObject([{ status: "skipped" }]);
  });
});

test("rules and zones apply to the interface of the advertised address", () => {
  expect(check("ufw", 8080, { peers: [] })).toMatchObject([{ status: "warning" }]);
  expect(check("ufw", 8080, { arrivesOn: "eth1" })).toEqual([]);
  expect(check("nftables", 8080, { arrivesOn: "eth10" })).toEqual([]);
  expect(check("firewalld", 5050, { arrivesOn: "eth1" })[0]?.commands?.[0]).toContain("--zone internal");
  expect(check("firewalld", 5051, { peers: ["192.168.7.9"] })).toEqual([]);
});

test("containers need DNS on their host, which the agent opens only in iptables", () => {
  const commands = (rulesets: Parameters<typeof parseBaseChains>[0]) =>
    checkContainerDns(parseBaseChains(rulesets), "10.240.0.0/12", "veth0").flatMap((each) => each.commands);
  const closed = (name: string) => read(name).replaceAll(/\b53\b/g, "54");
  expect(commands({ nft: read("nftables.nft") })).toEqual([]);
  expect(commands({ iptables: closed("iptables.iptables-save") })).toEqual([]);
  expect(commands({ nft: closed("nftables.nft") })).toEqual([
    "sudo nft insert rule inet filter input ip saddr 10.240.0.0/12 udp dport 53 accept",
    "sudo nft insert rule inet filter input ip saddr 10.240.0.0/12 tcp dport 53 accept",
  ]);
});

describe("the bridge network", () => {
  const bridge = { device: "tepui-01234567", subnet: "10.209.0.0/16" };

  test("ufw's FORWARD policy is no finding, because the agent adds rules to that chain", () => {
    expect(read("ufw.iptables-save")).toContain(":FORWARD DROP");
    expect(checkForwarding(HOSTS.ufw, bridge, "")).toEqual([]);
  });

  test("a drop policy in a table that the agent does not change is a warning", () => {
    const chains = parseBaseChains({ nft: read("forward-drop.nft"), legacy: read("ufw.iptables-save") });
    expect(checkForwarding(chains, bridge, "").map(({ commands }) => commands?.[0])).toEqual([
      "sudo iptables-legacy -I FORWARD -i tepui-+ -j ACCEPT",
      `sudo nft insert rule inet filter forward 'iifname "tepui-*" accept'`,
    ]);
  });

  test("firewalld must not trust containers, and must allow published ports", () => {
    expect(checkForwarding(HOSTS.firewalld, bridge, "StrictForwardPorts=no\n")).toEqual([]);
    expect(checkClusterForwarding(HOSTS.firewalld, "10.240.0.0/12")).toEqual([]);
    const subnet = "192.168.7.0/24";
    const commands = [
      expect.stringContaining(`--zone=trusted --remove-source=${subnet}`),
      expect.any(String),
    ];
    expect(checkForwarding(HOSTS.firewalld, { ...bridge, subnet }, "")).toMatchObject([{ commands }]);
    expect(checkClusterForwarding(HOSTS.firewalld, subnet)).toMatchObject([{ commands }]);
    expect(checkForwarding(HOSTS.firewalld, bridge, "StrictForwardPorts=yes\n")).toMatchObject([
      { message: "firewalld blocks the published ports of containers" },
    ]);
  });
});
