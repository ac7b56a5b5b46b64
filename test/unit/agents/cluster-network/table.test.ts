// The agent's table, its journal, and the nft commands for a change.
import { appendFile, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Elements } from "../../../../src/agents/cluster-network/elements.ts";
import { Journal } from "../../../../src/agents/cluster-network/journal.ts";
import { NetworkTable } from "../../../../src/agents/cluster-network/table.ts";
import type { NetworkChange } from "../../../../src/contract/cluster-network.ts";

function service(name: string, address: string, backends: readonly string[]): NetworkChange {
  return { kind: "virtual-address", name, value: { address, backends, ports: [] } };
}

function tableOf(changes: readonly NetworkChange[]): NetworkTable {
  const table = new NetworkTable();
  for (const change of changes) table.apply(change);
  return table;
}

test("a local container overrides the leader's row of an earlier container with its address", () => {
  const value = { networks: [{ name: "front", aliases: ["web"] }], isReady: true };
  const table = tableOf([{ kind: "member", address: "10.240.0.2", value }]);
  table.setLocal("10.240.0.2", [{ name: "back", labels: { labels: [{ key: "tepui.alias", value: "DB" }] } }]);
  expect([...table.addressesIn("front", "web")]).toEqual([]);
  expect([...table.addressesIn("back", "db")]).toEqual(["10.240.0.2"]);
});

test("the leader's row replaces a container's networks only if it was changed for that container", () => {
  const value = {
    networks: [{ name: "front", aliases: [], isInternal: true }],
    isReady: true,
    changedContainer: "old",
  };
  const table = tableOf([{ kind: "member", address: "10.240.0.2", value }]);
  const joinAs = (owner: string) => {
    table.setLocal("10.240.0.2", [{ name: "back" }], undefined, owner);
    return [table.addressesIn("front").size, table.addressesIn("back").size, table.isInternal("10.240.0.2")];
  };
  expect([joinAs("old"), joinAs("new")]).toEqual([
    [1, 0, true],
    [0, 1, false],
  ]);
});

test("the commands for a change cover only the changed backend, and equal rows need none", () => {
  const rows = Array.from({ length: 200 }, (_, i) =>
    service(`s${i}`, `198.18.0.${i}`, ["10.240.0.2", "10.240.0.3"]),
  );
  const table = tableOf(rows);
  const elements = new Elements(table);
  elements.initial();
  for (const change of rows) table.apply(change);
  expect(elements.update(table.takeChanges()).script).toBe("");
  table.apply(service("s7", "198.18.0.7", ["10.240.0.2", "10.240.0.4"]));
  expect(elements.update(table.takeChanges()).script.split("\n")).toEqual([
    "delete element ip tepui backends { 198.18.0.7 . 0:1 }",
    "add element ip tepui backends { 198.18.0.7 . 0:1 : 10.240.0.4 }",
  ]);
});

test("the journal restores the last complete state", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-journal-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const journal = new Journal(dir, new NetworkTable());
  const frames: readonly (readonly NetworkChange[])[] = [
    [service("replaced", "198.18.0.1", [])],
    [{ kind: "virtual-address", name: "replaced", value: null }, service("a", "198.18.0.2", [])],
    [service("b", "198.18.0.3", [])],
  ];
  for (const changes of frames) {
    journal.apply({ kind: "network-changes", changes });
    await journal.flush();
  }
  await appendFile(join(dir, "table.jsonl"), '{"kind":"netw\0\0\n');
  const restored = new NetworkTable();
  await new Journal(dir, restored).load();
  expect([...restored.virtualAddresses.keys()]).toEqual(["a", "b"]);
});
