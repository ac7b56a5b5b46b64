// Routing of calls to the right runtime. containerd calls are expensive, and thousands of plain processes can exit at
// once.
import { expect, test } from "vitest";
import type { ContainerSpec, Runtime } from "../../../../src/agents/runtime.ts";
import { createCompositeRuntime } from "../../../../src/agents/runtimes/composite-runtime.ts";
import { asId, type ContainerId } from "../../../../src/kernel/ids.ts";

const specOf = (id: string, image?: string): ContainerSpec => ({
  id: asId(id),
  argv: ["true"],
  environment: {},
  sandbox: "/s",
  sandboxMount: "/m",
  limits: { cpuMillis: 0, cpuHard: false, memoryBytes: 0 },
  ...(image === undefined ? {} : { image }),
});

/** @param found the IDs that `recover` finds */
function runtimeOf(name: "containerd" | "process", calls: string[], found: readonly string[]): Runtime {
  const recordCall = (method: string) => async (id: ContainerId) =>
    void calls.push(`${name} ${method} ${id}`);
  return {
    name,
    start: async () => undefined,
    launch: async ({ id }) => ({ id, pid: 1 }),
    recover: async (id) => (found.includes(id) ? { id, pid: 1 } : "gone"),
    inspect: async () => "ended",
    signal: recordCall("signal"),
    remove: recordCall("remove"),
    list: async () => [],
    stop: async () => undefined,
  };
}

test("signals and removes a known container in its own runtime, and an unknown one in both", async () => {
  const calls: string[] = [];
  const runtime = createCompositeRuntime(
    runtimeOf("containerd", calls, ["found-image"]),
    runtimeOf("process", calls, ["found-plain"]),
  );
  await runtime.launch(specOf("plain"));
  await runtime.launch(specOf("image", "busybox"));
  await runtime.recover(asId("found-plain"));
  await runtime.recover(asId("found-image"));
  for (const id of ["plain", "image", "found-plain", "found-image", "unknown"]) {
    await runtime.signal(asId(id), "SIGTERM");
    await runtime.remove(asId(id));
  }
  expect(calls).toEqual([
    "process signal plain",
    "process remove plain",
    "containerd signal image",
    "containerd remove image",
    "process signal found-plain",
    "process remove found-plain",
    "containerd signal found-image",
    "containerd remove found-image",
    "containerd signal unknown",
    "process signal unknown",
    "containerd remove unknown",
    "process remove unknown",
  ]);
});
