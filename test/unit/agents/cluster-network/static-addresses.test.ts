// What a container's rules and DNS responses say about the static addresses of others.
import { expect, test } from "vitest";
import { containerRuleset } from "../../../../src/agents/cluster-network/container-ruleset.ts";
import { NetworkTable } from "../../../../src/agents/cluster-network/table.ts";
import { lookUpNetworkName } from "../../../../src/host/dns/network-names.ts";

const LAYOUT = { subnet: "10.240.0.0/24", range: "10.240.0.0/12" };
const CLIENT = "10.240.0.2";

function tableWith(own: string): NetworkTable {
  const table = new NetworkTable();
  table.config = { ...LAYOUT, virtualRange: "198.18.0.0/15", domain: "mesos" };
  const members = [
    ["shop/lan", "db", "172.20.0.5/24"],
    ["bank/lan", "db", "172.20.0.6/24"],
    ["shop/lan", "outside", "192.0.2.1/24"],
    ["shop/lan", "malformed", "172.20.0.7/24 }"],
  ] as const;
  for (const [i, [name, alias, address]] of members.entries()) {
    const value = { networks: [{ name, aliases: [alias], address }], isReady: true };
    table.apply({ kind: "member", address: `10.240.1.${i + 2}`, value });
  }
  table.setLocal(CLIENT, [{ name: "shop/lan", labels: { labels: [{ key: "tepui.address", value: own }] } }]);
  return table;
}

test("a container translates only the addresses of its own network and subnet", () => {
  const table = tableWith("172.20.0.9/24");
  const { own, peers } = containerRuleset(table, LAYOUT, CLIENT);
  expect(own).toEqual(["172.20.0.9/24"]);
  expect(Object.fromEntries(peers)).toEqual({ "172.20.0.1": "10.240.0.1", "172.20.0.5": "10.240.1.2" });
  const resolved = ["db", "outside"].map((name) => lookUpNetworkName(table, name, CLIENT)?.addresses);
  expect(resolved).toEqual([["172.20.0.5"], ["10.240.1.4"]]);
});

test("a container without a valid static address gets only the rules for 127.0.0.11", () => {
  const table = tableWith("172.20.0.9");
  const { script } = containerRuleset(table, LAYOUT, CLIENT);
  expect(script).toContain("ip daddr 127.0.0.11 tcp dport 53 dnat to 10.240.0.1");
  expect(script).not.toMatch(/172\.20|drop/);
  expect(lookUpNetworkName(table, "db", CLIENT)?.addresses).toEqual(["10.240.1.2"]);
});
