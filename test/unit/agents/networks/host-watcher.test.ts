import { expect, onTestFinished, test, vi } from "vitest";
import { routingMonitor } from "../../../../src/agents/cluster-network/monitors.ts";
import { agreesWithPeers } from "../../../../src/agents/cluster-network/tunnel.ts";
import { HostWatcher } from "../../../../src/agents/networks/host-watcher.ts";

/** @returns the process IDs of the monitors that have been started */
function watch(script: string): string[] {
  const started: string[] = [];
  const argv = [process.execPath, "-e", `process.stdout.write(process.pid + "\\n"); ${script}`];
  const watcher = new HostWatcher(
    [{ argv, isRelevant: (pid) => started.push(pid) < 0 }],
    async () => {},
    500,
  );
  onTestFinished(() => watcher.close());
  return started;
}

test.runIf(process.platform === "linux")(
  "replaces a monitor whose memory keeps growing",
  async () => {
    const steady = watch("setInterval(() => {}, 1000)");
    const growing = watch("const kept = []; setInterval(() => kept.push(Buffer.alloc(2 << 20, 1)), 50)");
    await vi.waitFor(() => expect(growing.length).toBeGreaterThan(1), { timeout: 20_000 });
    expect(steady).toHaveLength(1);
  },
  30_000,
);

test("a change of a peer's entries causes a repair only if it differs from the table", () => {
  const layout = {
    range: "10.240.0.0/12",
    virtualRange: "198.18.0.0/15",
    subnet: "10.240.0.0/24",
    address: "",
  };
  const peers = new Map<string, string>();
  const { isRelevant } = routingMonitor(
    () => 0,
    vi.fn(),
    (line) => agreesWithPeers(line, layout, peers),
  );
  const added = [
    "[NEIGH]10.99.0.2 dev tepui-vxlan lladdr 02:54:0a:f0:02:01 NOARP PERMANENT ",
    "[NEIGH]10.240.2.1 dev tepui-vxlan lladdr 02:54:0a:f0:02:01 PERMANENT ",
    "[ROUTE]10.240.2.0/24 via 10.240.2.1 dev tepui-vxlan src 10.240.0.1 onlink ",
  ];
  const deleted = [
    ...added.map((line) => line.replace("]", "]Deleted ")),
    "[NEIGH]10.240.2.1 dev tepui-vxlan FAILED ",
  ];
  const relevant = () => [...added, ...deleted].filter((line) => isRelevant?.(line));
  expect(relevant()).toEqual(added);
  peers.set("10.240.2.0/24", "10.99.0.2");
  expect(relevant()).toEqual(deleted);
  peers.set("10.240.2.0/24", "10.99.0.3");
  expect(relevant()).toEqual([added[0], ...deleted]);
});

test("a change of a container's link does not cause a repair of the whole host", () => {
  const onContainerLink = vi.fn();
  const { isRelevant } = routingMonitor(
    () => 0x100000,
    onContainerLink,
    () => false,
  );
  const ofContainers = [
    "[LINK]7: vethc67bbd41@if2: <BROADCAST,MULTICAST> mtu 1450 qdisc noop state DOWN group default",
    "[ADDR]Deleted 7: vethc67bbd41    inet 10.240.1.1/32 scope global vethc67bbd41",
    "[ROUTE]10.240.1.2 dev vethc67bbd41 scope host",
    "[NETCONF]inet vethc67bbd41 forwarding on",
  ];
  const ofHost = [
    "[LINK]5: tepui-vxlan: <BROADCAST,MULTICAST> mtu 1450 qdisc noqueue state DOWN group default",
    "[ROUTE]Deleted default via 10.99.0.254 dev eth0",
    "[NETCONF]inet all forwarding off",
    "[NETCONF]inet vethc67bbd41 forwarding off",
  ];
  expect([...ofContainers, ...ofHost].filter((line) => isRelevant?.(line))).toEqual(ofHost);
  expect(onContainerLink).toHaveBeenCalledTimes(ofContainers.length);
});
