// The one overlap of two attempts that the simulations' checker permits.
import { expect, test } from "vitest";
import { RunsOnce } from "../../../simulations/checkers/workloads/runs-once.ts";
import type { Event } from "../../../src/state/events.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";

const JOB = { TEPUI_RUN: "r", TEPUI_INDEX: "0" };

/** @param steps each launches an attempt on an agent of its name, or with `-` makes that agent unreachable */
function play(steps: string, fields: object = {}): void {
  const checker = new RunsOnce();
  const spec = { image: "job", environment: { ...JOB, RANK: "0" }, ...fields };
  for (const step of steps.split(" ")) {
    const kind = step.startsWith("-") ? "AgentUnreachable" : "TaskLaunched";
    checker.observe({ kind, taskId: step, agentId: step.at(-1) } as Event);
  }
  for (const taskId of new Set(steps.match(/\w/g)))
    checker.containerStarted({ taskId, spec, life: { alive: true } } as unknown as SimContainer);
}

test("a gang without mounts may replace an unreachable task", () => {
  expect(() => play("a -a b")).not.toThrow();
});

test.each([
  ["a b -a", {}],
  ["a b -b", {}],
  ["a -a b c", {}],
  ["a -a b", { mounts: [{}] }],
  ["a -a b", { volumes: [{}] }],
  ["a -a b", { environment: JOB }],
])("%s with %j is a violation", (steps, fields) => {
  expect(() => play(steps, fields)).toThrow("runs twice");
});
