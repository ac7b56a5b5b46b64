// The guards that the four cores get from the runtime, against the master's state machine.
import { describe, expect, it } from "vitest";
import { launchedTasks } from "../../../../src/contract/calls/accept.ts";
import { RECONCILE_ALL_INTERVAL_MS } from "../../../../src/frameworks/runtime/limits.ts";
import { asId } from "../../../../src/kernel/ids.ts";
import { DockerWorld } from "../docker/core/world.ts";
import { JobsWorld, job } from "../jobs/world.ts";
import { Rig } from "../kubernetes/core/rig.ts";
import { web } from "../services/core/scenario.ts";
import { World } from "../services/core/world.ts";
import type { TestCluster } from "../support/cluster.ts";
import { FRAMEWORK_ID } from "../support/scripted-agent.ts";

interface Subject {
  readonly cluster: TestCluster;
  advance(ms: number): Promise<unknown>;
  /** Asks for tasks that keep running, on the only agent. */
  launch(count: number, cmd?: string): unknown;
}

function services(): Subject {
  const world = new World({ agents: 1 });
  return {
    cluster: world.cluster,
    advance: (ms) => world.clock.advance(ms),
    launch: (instances, cmd = "run") => world.change(web({ instances, cmd, cpus: 0.1, mem: 32 })),
  };
}

function jobs(): Subject {
  const world = new JobsWorld({ agents: 1, behave: () => ({ seconds: 10_000 }) });
  return {
    cluster: world.cluster,
    advance: (ms) => world.advance(ms / 1_000),
    launch(instances, cmd = "run") {
      void world.jobs?.define(job("a", { run: { instances, cmd, cpus: 0.125 } }), "create");
      void world.jobs?.start("a");
    },
  };
}

function docker(): Subject {
  const world = new DockerWorld({ agents: 1 });
  return {
    cluster: world.cluster,
    advance: (ms) => world.advance(ms),
    launch(count, command = "run") {
      for (let at = 0; at < count; at++) void world.run(`c${at}`, { command });
    },
  };
}

/** Its one task is the control plane, which it launches by itself. */
function kubernetes(): Subject {
  const rig = new Rig({ a: 8 });
  async function advance(ms: number): Promise<void> {
    if (ms > 60_000) await rig.clock.advance(ms);
    await rig.run(ms > 60_000 ? 500 : ms);
  }
  return { cluster: rig.cluster, advance, launch: () => undefined };
}

describe.each([services, jobs, docker, kubernetes].map((create) => [create.name, create] as const))(
  "%s",
  (_, create) => {
    async function running(): Promise<Subject> {
      const subject = create();
      subject.launch(1);
      await subject.advance(5_000);
      expect([subject.cluster.alive().length, subject.cluster.revivedRoles]).toEqual([1, []]);
      return subject;
    }

    it("does not use an agent in maintenance, and uses it soon after a cancellation", async () => {
      const { cluster, advance, launch } = create();
      cluster.scheduleMaintenance([...cluster.agents.keys()]);
      launch(1);
      await advance(3_000);
      expect(cluster.alive()).toEqual([]);
      cluster.scheduleMaintenance([]);
      await advance(12_000);
      expect(cluster.alive()).toHaveLength(1);
    });

    it("suppresses offers again after a REVIVE that arrived late", async () => {
      const { cluster, advance } = await running();
      cluster.submit({ kind: "revive", frameworkId: asId(FRAMEWORK_ID), roles: [] });
      expect(cluster.revivedRoles).not.toEqual([]);
      await advance(2_000);
      expect(cluster.revivedRoles).toEqual([]);
    });

    it("reconciles its tasks periodically, and again if the call is lost", async () => {
      const { cluster, advance } = await running();
      const count = () =>
        cluster.calls.filter((call) => call.kind === "reconcile" && call.tasks.length > 0).length;
      const before = count();
      cluster.isLost = ({ kind }) => kind === "reconcile";
      await advance(RECONCILE_ALL_INTERVAL_MS - 4_000);
      expect(count()).toBe(before + 1);
      cluster.isLost = () => false;
      await advance(35_000);
      expect(count()).toBe(before + 2);
    });
  },
);

it.each([services, jobs, docker].map((create) => [create.name, create] as const))(
  "%s launches large tasks in several calls, without a delay",
  async (_, create) => {
    const { cluster, advance, launch } = create();
    launch(10, "x".repeat(100_000));
    await advance(900);
    const sizes = cluster.calls.flatMap((call) =>
      call.kind === "accept" ? [launchedTasks(call.operations).length] : [],
    );
    expect(sizes).toEqual([7, 3]);
  },
);
