// After a restore, Kubernetes may have the pods of a node whose agent has not returned yet.
import { expect, test } from "vitest";
import { NODE_UNREACHABLE_MS } from "../../../../../src/frameworks/kubernetes/core/limits.ts";
import { Rig } from "./rig.ts";

test("the pods of an unknown node are kept for as long as those of an unreachable one", async () => {
  const rig = new Rig({ a: 8 });
  await rig.run(6000);
  rig.restore = { counterBase: 1e15, backupAt: 0, at: rig.clock.wallMs(), isNew: true };
  rig.failOver();
  rig.createPod("late", "1", { nodeName: "b" });
  await rig.run(NODE_UNREACHABLE_MS - 2000);
  expect(rig.count("remove-pod")).toBe(0);
  await rig.run(4000);
  expect(rig.count("remove-pod")).toBe(1);
});
