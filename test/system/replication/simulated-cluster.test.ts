// Tests of the cluster world: fixed seeds pass, runs are deterministic, and each checker detects a deliberately
// injected bug.
// Guards: nothing beyond simulations/soak/seeds.test.ts.
import { describe, expect, test, vi } from "vitest";
import type { CheckFailure } from "../../../simulations/checkers/check.ts";
import { formatOptions, type SimOptions, swarmOptions } from "../../../simulations/worlds/cluster/options.ts";
import { type RunResult, World } from "../../../simulations/worlds/cluster/world.ts";
import { asId, asMillis, type RoleName } from "../../../src/kernel/ids.ts";
import { ClusterClock } from "../../../src/master/cluster-clock.ts";

/** Regression seeds are separate, in simulations/seeds. */
const FIXED_SEEDS = ["2", "3", "128", "1030"];
const TICKS = 800;

async function run(seed: string, ticks = TICKS): Promise<RunResult> {
  return new World(swarmOptions(seed, ticks)).run();
}

function explain(seed: string, { failure, tick }: RunResult): string {
  const rerun = `npm run sim -- --seed ${seed} --ticks ${TICKS}`;
  if (failure === null) return rerun;
  const details = JSON.stringify(failure.details);
  return `${failure.checker}: ${failure.message} ${details}, tick ${tick}\n${formatOptions(swarmOptions(seed, TICKS))}\n${rerun}`;
}

describe("seeds", () => {
  test.each(FIXED_SEEDS)("seed %s passes", async (seed) => {
    const result = await run(seed);
    expect(result.failure, explain(seed, result)).toBeNull();
    expect(result.counts.committed).toBeGreaterThan(0);
    expect(result.counts.comparisons).toBeGreaterThan(0);
  });
});

describe("determinism", () => {
  test.each(["5"])("two runs of seed %s are identical", async (seed) => {
    const one = await run(seed);
    const two = await run(seed);
    expect(two).toEqual(one);
  });

  test("runs of two seeds differ", async () => {
    const one = await run("5", 500);
    const two = await run("6", 500);
    expect(two.hash).not.toBe(one.hash);
  });
});

/** A cluster without faults, except those that the test adds. */
function faultFreeWorld(seed: string, change: Partial<SimOptions> = {}): World {
  const options = swarmOptions(seed, TICKS);
  return new World({
    ...options,
    masters: 3,
    agents: 3,
    frameworks: 2,
    workload: {
      ...options.workload,
      tasksPerFramework: 30,
      runMs: { low: 100, high: 2_000 },
      thinkMs: { low: 0, high: 20 },
      launchFailure: 0,
      teardowns: 0,
      killed: 0,
      operations: 0,
      groups: 0,
    },
    offerBehaviors: ["normal"],
    archive: null,
    operationsEveryMs: null,
    drainEveryMs: null,
    usesStore: false,
    faultEveryMs: {},
    convergenceTicks: 3_000,
    ...change,
  });
}

test("the leader is stable while the masters' state machine threads block for seconds", async () => {
  const world = faultFreeWorld("busy");
  const terms = new Set<number>();
  const work = (): void => {
    for (const machine of world.masters) {
      terms.add(machine.master?.raft.status().term ?? 0);
      machine.blockStateThread(2_000);
    }
    at(world, 250, work);
  };
  const { failure, counts } = await at(world, 200, work).run();
  expect(failure).toBeNull();
  expect(counts.committed).toBeGreaterThan(0);
  expect(terms.size).toBe(1);
});

test("wall clock jumps of hours or days cause no failure", async () => {
  const { failure, counts } = await faultFreeWorld("clocks", {
    faultEveryMs: { "clock-stepped": 100, "master-killed": 2_000 },
  }).run();
  expect(failure).toBeNull();
  expect(counts.committed).toBeGreaterThan(0);
});

/**
 * Returns the first failure among ten seeds, since a bug need not show in every run.
 * @param ignoredChecker a checker that may notice a side effect of the bug first
 * @param first the seed to start with, if few seeds expose the bug
 */
async function firstFailure(
  make: (seed: string) => World,
  ignoredChecker: string | null = null,
  { first = 0, seeds = 10 } = {},
): Promise<CheckFailure | null> {
  for (let i = first; i < first + seeds; i++) {
    const { failure } = await make(`broken ${i}`).run();
    if (failure !== null && failure.checker !== ignoredChecker) return failure;
  }
  return null;
}

describe("agents", () => {
  test("lose no task when restarted with wrong flags", async () => {
    const world = faultFreeWorld("slips", {
      faultEveryMs: { "agent-misconfigured": 500 },
      downMs: { low: 100, high: 1_000 },
    });
    const { failure } = await world.run();
    expect(failure).toBeNull();
    expect(world.agents.some(({ rejections }) => rejections > 0)).toBe(true);
  });
});

test("task groups launch atomically while agents and masters are killed", async () => {
  const { workload } = faultFreeWorld("groups").options;
  const world = faultFreeWorld("groups", {
    workload: { ...workload, groups: 1, tasksPerAccept: 4, killed: 0.1, failing: 0.1, declined: 0 },
    faultEveryMs: { "agent-killed": 2_000, "master-killed": 3_000, "agent-cut-off": 3_000 },
  });
  const { failure } = await world.run();
  expect(failure).toBeNull();
  const members = [...world.ledger.tasks.values()].filter(({ group }) => group.length > 1);
  expect(members.some(({ containers }) => containers.length > 0)).toBe(true);
});

function at(world: World, ticks: number, action: () => void): World {
  world.loop.schedule(ticks * 10_000, { name: "test", alive: true }, action);
  return world;
}

/** Wire types of Raft messages (see the Raft message codec). */
const VOTE_REPLY = 19;
const APPEND = 20;

describe("the checkers", () => {
  test("pass when nothing is broken", async () => {
    const { failure } = await faultFreeWorld("calm").run();
    expect(failure).toBeNull();
  });

  test("detect disks that ignore syncs and lose power", async () => {
    const failure = await firstFailure((seed) => {
      const world = faultFreeWorld(seed, {
        faultEveryMs: { "master-power-lost": 2_000 },
        downMs: { low: 50, high: 500 },
        snapshotIntervalEntries: 500,
      });
      for (const { disk } of world.masters) disk.ignoresSyncs = true;
      return world;
      // Members that know they lost their logs wait for a majority of the others, so the run may only fail to converge.
    }, "convergence");
    expect(["committed-log", "one-leader", "masters-stay-up"]).toContain(failure?.checker);
  });

  test("detect a cluster clock that follows the wall clock", async () => {
    const failure = await firstFailure((seed) => {
      const world = faultFreeWorld(seed, { faultEveryMs: { "clock-stepped": 100 } });
      let last = 1e12;
      vi.spyOn(ClusterClock.prototype, "now").mockImplementation(() => {
        const ahead = world.masters[0]?.oscillator.wallOffsetMs ?? 0;
        last = Math.max(last, Math.floor(1e12 + ahead + world.loop.now / 1_000));
        return asMillis(last);
      });
      return world;
    });
    vi.restoreAllMocks();
    expect(failure?.checker).toBe("cluster-clock");
  });

  test("detect rejected votes that are counted", async () => {
    const failure = await firstFailure((seed) => {
      const world = faultFreeWorld(seed, {
        masters: 5,
        faultEveryMs: { "master-killed": 1_000, "masters-split": 1_000 },
        downMs: { low: 50, high: 200 },
        cutMs: { low: 100, high: 1_000 },
        latencyUs: { low: 500, high: 40_000 },
      });
      world.network.tamper = (_from, _to, frame) => {
        if (frame[0] === VOTE_REPLY && frame.length === 11) frame.set([1, 0], 9);
        return frame;
      };
      return world;
    });
    expect(["committed-log", "one-leader", "masters-stay-up", "one-vote-per-term"]).toContain(
      failure?.checker,
    );
  });

  test("detect a follower that receives different events than the leader has", async () => {
    const failure = await firstFailure((seed) => {
      const world = faultFreeWorld(seed);
      world.network.tamper = (from, to, frame) => {
        const isAppend = from.startsWith("m") && to === "m2" && frame[0] === APPEND;
        if (isAppend && frame.length > 200) frame[frame.length - 1] = (frame.at(-1) ?? 0) ^ 1;
        return frame;
      };
      return world;
    });
    expect(["committed-log", "log-matching", "same-state", "masters-stay-up"]).toContain(failure?.checker);
  });

  test("detect leaders that serve reads without confirming leadership", async () => {
    const make = (seed: string): World => {
      const world = faultFreeWorld(seed, {
        ticks: 2_000,
        // Broken connections make the frameworks find the new leader while the old one still serves reads.
        faultEveryMs: { "master-isolated": 2_000, "connection-broken": 100 },
        cutMs: { low: 4_000, high: 6_000 },
        // A wide range, so that an old and a new leader often overlap.
        raft: { tickMs: 10, heartbeatMs: 50, electionMinMs: 200, electionMaxMs: 4_000 },
        workload: {
          ...faultFreeWorld(seed).options.workload,
          tasksPerFramework: 200,
          paceMs: { low: 50, high: 200 },
        },
      });
      const trustAll = (): void => {
        for (const { master } of world.masters) if (master !== null) master.confirmRead = async () => true;
        at(world, 5, trustAll);
      };
      return at(world, 5, trustAll);
    };
    // About one seed in fifteen exposes the bug, and any change of the log's timing changes which.
    const failure = await firstFailure(make, null, { first: 14, seeds: 100 });
    expect(failure?.checker).toBe("linearizability");
  }, 900_000);

  test("detect weight updates that are acknowledged but not applied", async () => {
    const world = faultFreeWorld("weights", { weightsEveryMs: 200 });
    const forget = (): void => {
      for (const { master } of world.masters) {
        if (master === null) continue;
        const submit = master.submit.bind(master);
        master.submit = async (command) =>
          command.kind === "update-weights" ? { kind: "done", reply: null } : submit(command);
      }
    };
    const { failure } = await at(world, 300, forget).run();
    expect(failure?.checker).toBe("weights");
  });

  test("detect an offer for a deactivated agent", async () => {
    const world = faultFreeWorld("duty", { drainEveryMs: 200 });
    const flip = (): void => {
      for (const { master } of world.masters) {
        for (const agent of master?.state().allocator.agents.values() ?? []) agent.active = true;
      }
      at(world, 50, flip);
    };
    const { failure } = await at(world, 100, flip).run();
    expect(["inactive-agents", "nothing-twice", "same-state"]).toContain(failure?.checker);
  });

  test("detect offers that ignore quota limits", async () => {
    const { workload } = faultFreeWorld("limits").options;
    const world = faultFreeWorld("limits", {
      workload: { ...workload, tasksPerFramework: 500, declined: 0 },
    });
    at(world, 250, () => {
      const leader = world.masters.find(({ master }) => master?.status().ready === true)?.master;
      const quota = { guarantees: [], limits: [["cpus", 500] as const] };
      const quotas = ["eng/ads", "batch"].map((name) => ({ role: asId<RoleName>(name), quota }));
      void leader?.submit({ kind: "update-quotas", quotas, force: true });
    });
    at(world, 300, () => {
      for (const { master } of world.masters) master?.state().allocator.quotas.clear();
    });
    const { failure } = await world.run();
    expect(failure?.checker).toBe("quota-limits");
  });

  test("detect operator reservations that are acknowledged but not applied", async () => {
    const world = faultFreeWorld("reservations", { operationsEveryMs: 100 });
    const forget = (): void => {
      for (const { master } of world.masters) {
        if (master === null) continue;
        const submit = master.submit.bind(master);
        master.submit = async (command) =>
          command.kind === "operate" ? { kind: "done", reply: null } : submit(command);
      }
    };
    const { failure } = await at(world, 300, forget).run();
    expect(failure?.checker).toBe("operations");
  });

  test("detect a lost framework reservation", async () => {
    const failure = await firstFailure((seed) => {
      const { workload } = faultFreeWorld(seed).options;
      const world = faultFreeWorld(seed, { workload: { ...workload, operations: 0.8 } });
      return at(world, 790, () => {
        for (const { store } of world.frameworks) {
          const agentId = [...world.replayed.state.agents.keys()][0] ?? "";
          const label = "never-reserved";
          const reservation = { label, agentId, isReserved: true, undoRequested: false, isUndone: false };
          store.reservations.set(label, reservation);
        }
      });
    });
    expect(failure?.message).toBe("a framework's reservation was lost");
  });

  test("detect a member whose state is modified outside the log", async () => {
    const world = faultFreeWorld("state");
    at(world, 1_000, () => {
      const follower = world.masters.find(({ master }) => master?.status().role === "follower");
      const state = follower?.master?.state();
      if (state !== undefined) state.minted.offers += 1;
    });
    const { failure } = await world.run();
    expect(["same-state", "masters-stay-up"]).toContain(failure?.checker);
  });

  test.each([
    ["lost", "the history has a gap"],
    ["corrupted", "the history is corrupt"],
    ["dropped", "the archive is missing the first entries"],
  ])("detect an archived segment that is %s", async (damageKind, message) => {
    const { options } = faultFreeWorld(`archive ${damageKind}`);
    const world = faultFreeWorld(`archive ${damageKind}`, {
      workload: { ...options.workload, tasksPerFramework: 200, declined: 0 },
      raft: { ...options.raft, trailingEntriesMax: 0, laggardBytesMax: 0 },
      log: { ...options.log, segmentBytesMax: 65_536, batchBytesMax: 49_152, entryBytesMax: 32_768 },
      archive: { bytesMax: 1_000_000_000, ageMsMax: 3_600_000 },
      snapshotIntervalEntries: 50,
    });
    const damage = (): void => {
      const { disk } = world.masters[0] ?? {};
      const segments = disk?.paths().filter((path) => /archive.*\.log\.echo$/.test(path)) ?? [];
      const [first = "", second = ""] = segments;
      if (disk === undefined || segments.length < 3) at(world, 50, damage);
      else if (damageKind === "corrupted") disk.corrupt(first, 1_000, 4);
      else void disk.mount().remove(damageKind === "lost" ? second : first);
    };
    const { failure } = await at(world, 50, damage).run();
    expect([failure?.checker, failure?.message]).toEqual(["archived-history", message]);
  });

  test("detect a runtime that loses a container", async () => {
    const world = faultFreeWorld("lost");
    for (const { runtime } of world.agents)
      runtime.bugs.losesContainer = ({ taskId }) => taskId === "f1-0-t3";
    const { failure } = await world.run();
    expect(failure?.checker).toBe("convergence");
  });

  test("detect a task that runs twice", async () => {
    const world = faultFreeWorld("twice");
    for (const { runtime } of world.agents) runtime.bugs.startsTwice = ({ taskId }) => taskId === "f1-0-t3";
    const { failure } = await world.run();
    expect(failure?.message).toBe("a task is started twice");
  });

  test("detect a wrong terminal state", async () => {
    const world = faultFreeWorld("wrong");
    for (const { runtime } of world.agents) {
      runtime.bugs.mapWaitStatus = (waitStatus) => (waitStatus === 0 ? 256 : waitStatus);
    }
    const { failure } = await world.run();
    expect(failure?.message).toBe("the reported terminal state does not match the container's outcome");
  });

  test("detect an agent that kills a task without a request", async () => {
    const world = faultFreeWorld("killed");
    const shutDown = (): void => {
      const busy = world.agents.find(({ runtime }) => runtime.running().length > 0);
      if (busy === undefined) at(world, 20, shutDown);
      else void busy.agent?.shutdown();
    };
    const { failure } = await at(world, 200, shutDown).run();
    expect(failure?.message).toBe("a container was killed without a kill request");
  });

  test("detect a process that exits without an injected disk fault", async () => {
    const world = faultFreeWorld("ended");
    // Early, while agents and frameworks register, because every member is writing then.
    at(world, 150, () => world.masters[0]?.disk.failNext("sync"));
    const { failure } = await world.run();
    expect(failure?.message).toBe("a process exited unexpectedly");
  });

  test("detect an uncaught error", async () => {
    const world = at(faultFreeWorld("thrown"), 100, () => {
      throw new Error("as a bug would");
    });
    const { failure } = await world.run();
    expect(failure?.checker).toBe("masters-stay-up");
    expect(failure?.details.error).toContain("as a bug would");
  });
});
