// The Kubernetes core after its store was restored from a backup.
import { expect, test } from "vitest";
import { agentOf, replaceAll, survivorOf } from "../../runtime/survivors.ts";
import { Rig } from "./rig.ts";

test("a newer replica and a newer node are adopted, and run pods", async () => {
  const rig = new Rig({ a: 8 });
  await rig.run(6000);
  const backup = new Map(rig.store);
  rig.failTasks("a");
  rig.createPod("first", "1");
  await rig.run(20_000);
  const before = rig.cluster.alive().map(({ id }) => id);
  expect(before).toHaveLength(3);
  // The master adds the framework's id to an ExecutorInfo.
  const withoutFramework = (name: string, value: unknown) => (name === "framework_id" ? undefined : value);
  const records = () =>
    [...rig.store].map(([key, value]) => [key, JSON.parse(value, withoutFramework)]).sort();
  const stored = records();

  replaceAll(rig.store, backup);
  rig.nodes.clear();
  const attributes = [{ name: "tepui.network", type: "TEXT", text: { value: "cluster" } } as const];
  const agent = { ...agentOf("a"), attributes };
  const tasks = rig.cluster
    .alive()
    .map(({ info }) => survivorOf(info, { agent, ...(info.executor && { executor: info.executor }) }));
  rig.failOver({ kind: "survivors", survivors: { tasks, agents: [], live: new Set(before) } });
  await rig.run(20_000);
  expect(rig.cluster.alive().map(({ id }) => id)).toEqual(before);
  expect(records()).toEqual(stored);
  rig.createPod("second", "1");
  await rig.run(5000);
  expect(rig.pods.get("second")?.spec.nodeName).toBe("a");
});
