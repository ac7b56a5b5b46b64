// The nft commands for changes of backends.

import { expect, test } from "vitest";
import { Elements } from "../../../../src/agents/cluster-network/elements.ts";
import { BACKENDS_MAX } from "../../../../src/agents/cluster-network/limits.ts";
import { slotKey } from "../../../../src/agents/cluster-network/ruleset.ts";
import { NetworkTable } from "../../../../src/agents/cluster-network/table.ts";
import type { VirtualPort } from "../../../../src/contract/cluster-network.ts";
import { fc } from "../../../support/seeded.ts";

const address = "198.18.0.1";
const backendAt = (i: number) => `10.241.${i >> 8}.${i & 255}`;

/** Returns a function that replaces the backends of one service. */
function service() {
  const table = new NetworkTable();
  const elements = new Elements(table);
  return (backends: readonly string[], ports: readonly VirtualPort[] = []) => {
    table.apply({ kind: "virtual-address", name: "web.svc", value: { address, backends, ports } });
    return elements.update(table.takeChanges());
  };
}

function execute(kernel: Map<string, string>, script: string): void {
  for (const [, verb, set, items = ""] of script.matchAll(/(\w+) element ip tepui (\w+) \{ (.*) \}/g))
    for (const [key, value = ""] of items.split(", ").map((item) => item.split(" : "))) {
      expect(kernel.delete(`${set} ${key}`)).toBe(verb === "delete");
      if (verb === "add") kernel.set(`${set} ${key}`, value);
    }
}

test("removing the first of 1,000 backends moves only the last one", () => {
  const [set, backends] = [service(), Array.from({ length: 1_000 }, (_, i) => backendAt(i))];
  set(backends);
  const { script, removedUdpBackends } = set(backends.slice(1));
  expect(script.split("\n")).toEqual([
    `delete element ip tepui backends { ${address} . 0:0, ${address} . 0:3e7 }`,
    `add element ip tepui backends { ${address} . 0:0 : ${backendAt(999)} }`,
  ]);
  expect(removedUdpBackends).toEqual([{ virtualAddress: address, backend: backendAt(0) }]);
  expect(set(backends.slice(1).toReversed()).script).toBe("");
});

test("a backend beyond BACKENDS_MAX takes the next free slot", () => {
  const [set, backends] = [service(), Array.from({ length: BACKENDS_MAX + 1 }, (_, i) => backendAt(i))];
  expect(set(backends).script).not.toContain(backendAt(BACKENDS_MAX));
  expect(set(backends.slice(1)).script).toContain(`{ ${address} . 0:0 : ${backendAt(BACKENDS_MAX)} }`);
});

test("after any changes, the kernel has exactly the current backends, in consecutive slots", async () => {
  const host = fc.nat(6).map(backendAt);
  const targets = fc.array(fc.record({ address: host, port: fc.constantFrom(80, 81) }));
  const key = `${address} . udp . 53`;
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.uniqueArray(host), targets)), (steps) => {
      const [set, kernel] = [service(), new Map<string, string>()];
      const at = (prefix: string, slot: number) => kernel.get(`${prefix} . ${slotKey(slot)}`);
      for (const [hosts, backends] of steps) {
        execute(kernel, set(hosts, [{ protocol: "udp", port: 53, backends }]).script);
        expect(hosts.map((_, i) => at(`backends ${address}`, i)).sort()).toEqual(hosts.toSorted());
        expect(
          backends
            .map((_, i) => `${at(`backend_addresses ${key}`, i)} ${at(`backend_ports ${key}`, i)}`)
            .sort(),
        ).toEqual(backends.map((each) => `${each.address} ${each.port}`).sort());
        expect(kernel.has(`ports ${key}`)).toBe(backends.length > 0);
        expect(kernel.size).toBe(hosts.length + 2 * backends.length + Math.sign(backends.length));
      }
    }),
  );
});
