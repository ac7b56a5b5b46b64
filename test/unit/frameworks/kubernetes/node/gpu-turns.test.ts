// A pod gets the GPUs of its own task, although the kubelet does not name the pod.
import { expect, test } from "vitest";
import { GpuTurns } from "../../../../../src/frameworks/kubernetes/node/gpu-turns.ts";

test("pods with GPUs are bound one at a time, and others at once", () => {
  const [turns, started] = [new GpuTurns(), [] as string[]];
  const tasks = { a: ["gpu=3", "gpu=1"], b: ["gpu=0"], plain: [], c: ["gpu=2"] };
  for (const [taskId, devices] of Object.entries(tasks))
    turns.add({ taskId, podUid: taskId, devices, start: () => void started.push(taskId) });
  expect(started).toEqual(["a", "plain"]);
  // An init container, and a container that reuses its device.
  expect([turns.allocate(["0"]), turns.allocate(["2", "0"])]).toEqual([["gpu=3"], ["gpu=1", "gpu=3"]]);
  expect(() => turns.allocate(["1"])).toThrow("no further GPU");
  turns.remove(({ taskId }) => taskId === "b");
  expect(started).toEqual(["a", "plain"]);
  turns.remove(({ podUid }) => podUid === "a");
  expect([started.at(-1), turns.allocate(["0"])]).toEqual(["c", ["gpu=2"]]);
});
