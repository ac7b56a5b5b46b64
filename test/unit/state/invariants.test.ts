// The invariant checker detects each kind of corruption applied to a valid state.
import { expect, it } from "vitest";
import { checkInvariants } from "../../../simulations/checkers/state/check-invariants.ts";
import { recoverResources } from "../../../src/allocator/index.ts";
import { asId } from "../../../src/kernel/ids.ts";
import type { ClusterState, Framework, Task } from "../../../src/state/model.ts";
import { Cluster, scalars, taskSpec } from "./support/cluster.ts";

function validState() {
  const cluster = new Cluster();
  const id = cluster.subscribe();
  const agentId = cluster.agent();
  cluster.accept([cluster.offer()], [taskSpec("t1", agentId), taskSpec("t2", agentId)]);
  const offer = cluster.offer();
  checkInvariants(cluster.state);
  return {
    state: cluster.state,
    framework: cluster.framework(id),
    task: cluster.task(id, "t1"),
    agentId,
    offer,
  };
}

type Corruption = (state: ClusterState, framework: Framework, task: Task) => void;

const corruptions: readonly (readonly [string, Corruption])[] = [
  [
    "a task with wrong resources",
    (_s, _f, task) => {
      task.holdsResources = false;
    },
  ],
  [
    "a terminal task that holds resources",
    (_s, _f, task) => {
      task.state = "TASK_FAILED";
    },
  ],
  ["a lost task", (_s, framework, task) => void framework.tasks.delete(task.id)],
  ["a lost offer", (s) => void s.offers.clear()],
  ["an offer missing from its framework", (_s, framework) => void framework.offers.clear()],
  [
    "a deadline for a connected framework",
    (s, framework) => void s.absentFrameworks.set(framework.id, s.time),
  ],
  [
    "an absent framework with offers",
    (s, framework) => {
      framework.connection = { kind: "disconnected", since: s.time, deadline: s.time };
      s.absentFrameworks.set(framework.id, s.time);
    },
  ],
  [
    "an absent agent with offers",
    (s) => {
      for (const agent of s.agents.values()) {
        agent.connection = { kind: "disconnected", since: s.time, deadline: s.time };
        s.absentAgents.set(agent.id, s.time);
      }
    },
  ],
  [
    "an allocator that counts less",
    (s, framework, task) =>
      recoverResources(s.allocator, framework.id, task.role, task.agentId, task.resources),
  ],
  [
    "a task that is both live and unreachable",
    (_s, framework, task) => void framework.unreachableTasks.set(task.id, task),
  ],
  [
    "an overcommitted agent",
    (s) => {
      for (const agent of s.agents.values())
        agent.spec = { ...agent.spec, resources: scalars({ cpus: 0.1 }) };
    },
  ],
  [
    "an agent that is both gone and registered",
    (s) => void s.goneAgents.set(asId("c-S0"), { at: s.time, cause: "gone" }),
  ],
];

it.each(corruptions)("finds %s", (_name, damage) => {
  const { state, framework, task } = validState();
  damage(state, framework, task);
  expect(() => checkInvariants(state)).toThrow();
});
