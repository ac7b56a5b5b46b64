// A master on a wildcard address leaves port 53 of the containers' gateways to the agent.
import type { NetworkInterfaceInfo } from "node:os";
import { expect, test } from "vitest";
import { addressesToListenOn } from "../../../../src/host/dns/own-addresses.ts";

const DEVICES = {
  lo: ["127.0.0.1", "192.0.2.53", "10.240.1.253"],
  eth0: ["10.0.0.1"],
  br0: ["10.1.0.1"],
  "tepui-vxlan": ["10.240.1.1"],
  veth0a1b2c3d: ["10.240.1.1"],
  "tepui-0a1b2c3d": ["10.209.0.1"],
  cni0: ["10.88.0.1"],
};
const PORTS: Record<string, string[]> = { br0: ["eth1", "veth11111111"], cni0: ["veth22222222"] };

function listenOn(advertisedHost: string) {
  const info = (address: string) => ({ address, family: "IPv4" }) as NetworkInterfaceInfo;
  const addresses = Object.fromEntries(Object.entries(DEVICES).map(([name, all]) => [name, all.map(info)]));
  return addressesToListenOn(
    { listenHost: "0.0.0.0", advertisedHost, containerRange: "10.240.0.0/12" },
    { addresses, portsOf: (device) => PORTS[device] ?? [] },
  );
}

test("skips the gateways of all container networks, and the addresses delegated to executors", async () => {
  expect(await listenOn("10.0.0.1")).toEqual(["127.0.0.1", "192.0.2.53", "10.0.0.1", "10.1.0.1"]);
});

test("keeps the advertised address on any device", async () => {
  expect(await listenOn("10.88.0.1")).toContain("10.88.0.1");
});
