// The Kubernetes core after its store was restored from a backup.
import { expect, test } from "vitest";
import { agentOf, replaceAll, survivorOf } from "../../runtime/survivors.ts";
import { Rig } from "./rig.ts";

test("a newer replica and a newer node are adopted, and run pods", async () => {
  const rig = new Rig({ a: 8 });
  await rig.run(6000);
  const backup = new Map(rig.store);
  rig.reportAgent("a", "TASK_FAILED");
  rig.createPod("first", "1");
  await rig.run(20_000);
  const before = [...rig.tasks.keys()];
  expect(before).toHaveLength(3);
  const records = () => [...rig.store].map(([key, value]) => [key, JSON.parse(value)]).sort();
  const stored = records();

  replaceAll(rig.store, backup);
  rig.nodes.clear();
  const attributes = [{ name: "tepui.network", type: "TEXT", text: { value: "cluster" } } as const];
  const agent = { ...agentOf("a"), attributes };
  const tasks = [...rig.tasks.values()].map(({ info }) =>
    survivorOf(info, { agent, ...(info.executor && { executor: info.executor }) }),
  );
  rig.failOver({ kind: "survivors", survivors: { tasks, agents: [], live: new Set(before) } });
  await rig.run(20_000);
  expect([...rig.tasks.keys()]).toEqual(before);
  expect(records()).toEqual(stored);
  rig.createPod("second", "1");
  await rig.run(5000);
  expect(rig.pods.get("second")?.spec.nodeName).toBe("a");
});
