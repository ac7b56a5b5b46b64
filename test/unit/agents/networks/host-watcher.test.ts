import { expect, onTestFinished, test, vi } from "vitest";
import { routingMonitor } from "../../../../src/agents/cluster-network/monitors.ts";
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

test("a change of a container's link does not cause a repair of the whole host", () => {
  const onContainerLink = vi.fn();
  const { isRelevant } = routingMonitor(() => 0x100000, onContainerLink);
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
