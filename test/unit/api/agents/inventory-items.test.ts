// After a restore, the master adopts what agents report. It ignores an invalid item, and counts it.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY as policy } from "../../../../src/access/workload-policy.ts";
import { InventoryCollector } from "../../../../src/api/agents/inventory.ts";
import { INVENTORY_BYTES_MAX } from "../../../../src/api/limits.ts";
import type { InventoryItem } from "../../../../src/contract/inventory.ts";
import { NAMED_VOLUMES_ROLE } from "../../../../src/state/named-volumes/model.ts";

const digest = `sha256:${"a".repeat(64)}`;
const image = { id: digest, digest, layerBytes: [1], config: "{}", created: "", labels: [["a", "b"]] };
const named = { owner: "kim", name: "data", initialized: true, limitMb: 5 };
const volume = { role: NAMED_VOLUMES_ROLE, id: "v", since: 1, named };
const task = (value: string, more = {}) => ({
  type: "task",
  frameworkId: "f",
  state: "TASK_RUNNING",
  volumeIds: [],
  info: { name: value, task_id: { value }, agent_id: { value: "a" } },
  ...more,
});

function collect(...items: readonly object[]) {
  const collector = new InventoryCollector();
  for (const item of items) collector.add(item as InventoryItem, 1);
  return collector.finish();
}

test.each<[string, object]>([
  ["subnet", { type: "subnet", subnet: "10.0.0.0/8" }],
  ["address", { type: "virtual-address", name: "web", address: "::1" }],
  ["namespace", { type: "namespace", name: "a b", policy }],
  ["namespace", { type: "namespace", name: "lab", policy: { ...policy, privileged: "yes" } }],
  ["namespace", { type: "namespace", name: "lab", policy: { ...policy, hostMounts: [1] } }],
  ["volume", { type: "volume", ...volume, since: 0.5 }],
  ["volume name", { type: "volume", ...volume, role: "lab" }],
  ["volume name", { type: "volume", ...volume, named: { ...named, name: "../x" } }],
  ["framework", { type: "framework", info: { name: "f", user: "root" } }],
  ["status", { type: "ended", status: { state: "TASK_RUNNING" } }],
  ["task", task("t", { state: "running" })],
  ["membership", task("t", { member: { networks: [{ name: "n", aliases: [1] }] } })],
  ...[{ id: "x" }, { digest: "x" }, { layerBytes: [0.5] }, { config: 1 }, { labels: [[1]] }].map(
    (fields): [string, object] => ["image", { type: "image", image: { ...image, ...fields } }],
  ),
])("an invalid %s is ignored (%#)", (subject, item) => {
  const collector = new InventoryCollector();
  expect(() => collector.add(item as InventoryItem, 1)).toThrow(new Error(`invalid ${subject}`));
  expect(collector.finish()).toEqual({ ...collect(), ignored: 1 });
});

test("an inventory's size is bounded", () => {
  const collector = new InventoryCollector();
  const item = { type: "namespace", name: "lab", policy } as const;
  collector.add(item, INVENTORY_BYTES_MAX);
  expect(() => collector.add(item, 1)).toThrow("INVENTORY_BYTES_MAX");
});

test("images, volumes and network memberships arrive unchanged", () => {
  const networks = [
    { name: "back", aliases: ["db"], links: ["x"], isInternal: true, address: "10.0.0.2" },
    { name: "front", aliases: [] },
  ];
  const member = { namespace: "lab", isChanged: true, networks };
  const inventory = collect({ type: "image", image }, { type: "volume", ...volume }, task("t", { member }));
  expect(inventory).toMatchObject({ images: [image], volumes: [volume], ignored: 0 });
  expect(inventory.launches[0]?.[0]?.member).toStrictEqual(member);
});

test("the live tasks of a group are adopted together, after the tasks that have ended", () => {
  const group = "pod";
  const { launches } = collect(
    task("a", { group }),
    task("b", { group }),
    task("b", { group }),
    task("c"),
    task("d"),
    task("e", { group, state: "TASK_FINISHED" }),
  );
  expect(launches.map((tasks) => tasks.map(({ taskId }) => taskId).join())).toEqual(["e", "a,b", "c", "d"]);
});
