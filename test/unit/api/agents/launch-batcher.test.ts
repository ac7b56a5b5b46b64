// Batching of task launches into frames for an agent.
import { describe, expect, it } from "vitest";
import { LaunchBatcher } from "../../../../src/api/agents/launch-batcher.ts";
import type { RunMessage } from "../../../../src/api/agents/messages.ts";
import { RUN_TASKS_BYTES_MAX, type ToAgent } from "../../../../src/contract/agent-protocol.ts";
import { encodedTaskInfo } from "../../../../src/contract/codec/encoded.ts";
import { asId, type RoleName } from "../../../../src/kernel/ids.ts";
import { frameworkSpec } from "../../state/support/cluster.ts";

const spec = frameworkSpec();

function run(id: string, overrides: Partial<RunMessage> = {}): RunMessage {
  const resources = [{ name: "cpus", type: "SCALAR" as const, scalar: { value: 1 } }];
  const info = { name: id, task_id: { value: id }, agent_id: { value: "S0" }, resources };
  const task = encodedTaskInfo({ ...info, command: { value: "true" } });
  return {
    kind: "run",
    frameworkId: asId("f"),
    framework: spec,
    taskId: asId(id),
    task,
    role: asId<RoleName>("dev"),
    ...overrides,
  };
}

function createBatcher(tasksMax: number): { readonly frames: ToAgent[]; readonly batcher: LaunchBatcher } {
  const frames: ToAgent[] = [];
  return { frames, batcher: new LaunchBatcher(tasksMax, (frame) => frames.push(frame)) };
}

/** Returns each frame's kind and task count, such as `["run-tasks", 2]`. */
function sizes(frames: readonly ToAgent[]): readonly (readonly [string, number])[] {
  return frames.map((frame) => [frame.kind, frame.kind === "run-tasks" ? frame.tasks.length : 1]);
}

describe("task launches", () => {
  it("are sent in one frame at the end of the tick, in order, with the framework id and role", async () => {
    const { frames, batcher } = createBatcher(10);
    const [a, b] = [run("a"), run("b")];
    for (const each of [a, b]) batcher.add(each);
    expect(frames).toEqual([]);
    await Promise.resolve();
    const framework = { ...spec.wire, id: { value: "f" } };
    expect(frames).toEqual([{ kind: "run-tasks", framework, role: "dev", tasks: [a.task, b.task] }]);
  });

  it("are split by framework, by role and at the agent's batch size", () => {
    const { frames, batcher } = createBatcher(2);
    for (const id of ["a", "b", "c"]) batcher.add(run(id));
    batcher.add(run("d", { role: asId<RoleName>("ads") }));
    batcher.add(run("e", { role: asId<RoleName>("ads"), frameworkId: asId("g") }));
    batcher.flush();
    expect(sizes(frames)).toEqual([
      ["run-tasks", 2],
      ["run-tasks", 1],
      ["run-tasks", 1],
      ["run-tasks", 1],
    ]);
  });

  it.each([0, 10])("keep their scopes, with batches of %i", (tasksMax) => {
    const { frames, batcher } = createBatcher(tasksMax);
    const scopes = ["shop", "shop", "ads", undefined].map(
      (namespace) => namespace && { namespace, sharedNetworks: [], isConfined: true },
    );
    for (const scope of scopes) batcher.add(run("a"), scope || undefined);
    batcher.flush();
    expect(frames.map((frame) => Reflect.get(frame, "scope"))).toEqual(scopes.slice(tasksMax === 0 ? 0 : 1));
  });

  it("are split so that no frame exceeds the size limit", () => {
    const { frames, batcher } = createBatcher(100);
    const large = run("x".repeat(255));
    const count = Math.ceil(RUN_TASKS_BYTES_MAX / String(large.task).length);
    const padded = { ...large, task: String(large.task).repeat(Math.ceil(count / 10)) as typeof large.task };
    for (let i = 0; i < 25; i++) batcher.add(padded);
    batcher.flush();
    expect(frames.length).toBeGreaterThan(2);
    for (const frame of frames) {
      const bytes = frame.kind === "run-tasks" ? frame.tasks.join("").length : Number.NaN;
      expect(bytes).toBeLessThanOrEqual(RUN_TASKS_BYTES_MAX);
    }
  });

  it("are sent individually, decoded and with their role, to an agent without batch support", () => {
    const { frames, batcher } = createBatcher(0);
    batcher.add(run("a"));
    expect(frames).toMatchObject([
      {
        kind: "run",
        framework: { id: { value: "f" } },
        task: { name: "a", resources: [{ name: "cpus", allocation_info: { role: "dev" } }] },
      },
    ]);
  });

  it("with a custom executor are sent individually, after earlier launches", () => {
    const { frames, batcher } = createBatcher(10);
    batcher.add(run("a"));
    batcher.add(run("b", { task: { name: "b", executor: {} } }));
    expect(sizes(frames)).toEqual([
      ["run-tasks", 1],
      ["run", 1],
    ]);
  });
});
