// Which agents join the cluster network.
import { expect, test } from "vitest";
import { whyDisabled } from "../../../../src/host/containers/cluster-network.ts";

test.each([
  ["auto", "10.0.0.2", "10.0.0.1:5050", null],
  ["auto", "127.0.0.1", "10.0.0.1:5050", expect.stringContaining("loopback address 127.0.0.1")],
  ["auto", "10.0.0.2", "localhost:5050", expect.stringContaining("masters on the loopback interface")],
  ["on", "127.0.0.1", "127.0.0.1:5050", null],
  ["on", "fd00::2", "[fd00::1]:5050", expect.stringContaining("needs an IPv4 address")],
  ["off", "10.0.0.2", "10.0.0.1:5050", expect.stringContaining("--cluster-network off")],
] as const)("--cluster-network %s on %s with the master %s", (clusterNetwork, ip, master, reason) => {
  const networks = { configurations: "", plugins: [], bridgeSubnet: null, defaultDns: [], clusterNetwork };
  expect(whyDisabled({ ip, masters: [master], networks })).toEqual(reason);
});
