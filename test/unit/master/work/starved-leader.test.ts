// A leader that hardly gets any CPU time creates no further work.
import { expect, it } from "vitest";
import { LEASE_KEY } from "../../../../src/frameworks/runtime/lease.ts";
import { inCluster } from "./meter.ts";
import { agentsIn, appOf, jobOf } from "./workload.ts";

const INSTANCES = 12;
const TASKS = 4;
/** The leader runs for this long between two pauses, so each commit waits for at least one. */
const RUNNING_MS = 2;

it.each([1_000, 2_000])(
  "refuses no launch, grants no room and keeps the lease, with pauses of %d ms",
  async (pauseMs) => {
    const { events, running } = await inCluster(agentsIn(["w", "x"], 3), async (cluster, meter) => {
      await cluster.apply([appOf("/a/first", 1), appOf("/b/first", 1), jobOf("b.batch", TASKS)]);
      const active = meter.world.builtIns.active;
      const standby = meter.world.builtIns.machines.find((each) => each !== active);
      const work = await meter.measure(async () => {
        // A busy services process responds to no probe either.
        meter.world.network.cut(standby?.name ?? "", active?.name ?? "");
        const requests = Promise.all([
          cluster.apply([appOf("/a/web", INSTANCES), appOf("/b/web", INSTANCES)], { wait: false }),
          cluster.startJob("b.batch"),
        ]);
        for (let pauses = 0; pauses < 60; pauses++) {
          meter.world.leader()?.pause(pauseMs);
          await cluster.run(pauseMs + RUNNING_MS);
        }
        await requests;
      });
      return { ...work, running: cluster.tasks().filter(({ state }) => state === "TASK_RUNNING").length };
    });
    const count = (kind: string) => events.filter((each) => each.kind === kind).length;
    const keys = events.flatMap((each) =>
      each.kind === "StoreChanged" ? each.put.map(({ key }) => key) : [],
    );
    expect(keys).toContain(`${LEASE_KEY}/doubt`);
    expect({
      running,
      launched: count("TaskLaunched"),
      refused: count("TaskRefused"),
      grants: count("PreemptionStarted"),
      leaseMoves: keys.filter((key) => key === LEASE_KEY).length,
    }).toEqual({
      running: 2 + 2 * INSTANCES + TASKS,
      launched: 2 * INSTANCES + TASKS,
      refused: 0,
      grants: 0,
      leaseMoves: 0,
    });
  },
  120_000,
);
