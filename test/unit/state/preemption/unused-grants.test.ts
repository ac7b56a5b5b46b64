// A grant that is not used is not repeated on that agent, and is listed as a problem.

import { describe, expect, it } from "vitest";
import { listQueue } from "../../../../src/explain/queue/listing.ts";
import { problemsView } from "../../../../src/history/views/problems.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import type { AgentId } from "../../../../src/kernel/ids.ts";
import type { Context } from "../../../../src/state/commands.ts";
import type { Offer } from "../../../../src/state/model.ts";
import { unusedGrantsOf, withUnusedGrant } from "../../../../src/state/scheduling/demand/unused-grants.ts";
import { UNUSED_GRANTS_MAX } from "../../../../src/state/scheduling/limits.ts";
import type { Demand } from "../../../../src/state/scheduling/model.ts";
import { SearchSchedule } from "../../../../src/state/scheduling/schedule.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { withOrigin } from "../../../../src/state/visibility/unfiltered.ts";
import { scalars, taskSpec } from "../support/cluster.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";

const HOUR = 3_600;
const GANG = { id: "run", count: 2, gang: { colocateBy: null } };

type Response = (scene: Scene, offers: readonly Offer[]) => void;

/** `batch` borrows the guarantee of `web`, and replaces its killed tasks. Each agent has room for one task. */
class Scene extends PreemptingCluster {
  searches = new SearchSchedule();
  readonly batch = this.team("batch");
  readonly web = this.team("web");
  readonly agentIds: readonly AgentId[];
  wanted: Demand;
  isBusy: boolean;

  constructor({ agents = 1, isBusy = true } = {}, more: Partial<Demand> = {}) {
    super();
    this.agentIds = Array.from({ length: agents }, () => this.cpuAgent(2));
    this.isBusy = isBusy;
    this.quota("web", { cpus: 2 * (more.count ?? 1) });
    this.refill();
    this.wanted = demand("web", 2, { name: "urgent", ...more });
    this.restate();
  }

  override context(): Context {
    return { ...super.context(), searches: this.searches };
  }

  restate(changes: Partial<Demand> = {}): void {
    this.wanted = { ...this.wanted, ...changes };
    this.request(this.web, { demands: [this.wanted] });
  }

  refill(): void {
    for (const agentId of this.isBusy ? this.agentIds : []) {
      if (this.liveTasks().some((task) => task.agentId === agentId)) continue;
      const offer = this.offerOn(this.batch, agentId);
      if (offer !== undefined) this.start(offer);
    }
  }

  start(offer: Offer, cpus = 2): string {
    const id = `task-${this.log.length}`;
    this.accept(
      [offer],
      [taskSpec(id, offer.agentId, { resources: scalars({ cpus }), terms: { timeLimitMs: 1e8 } })],
    );
    return id;
  }

  play(seconds: number, respond: Response): void {
    for (const end = this.now + 1_000 * seconds; this.now < end;) {
      this.tick(this.state.preemption.active.size > 0 ? 1_000 : 10_000);
      this.stopKilled();
      if (this.offersOf(this.web).length > 0) respond(this, this.offersOf(this.web));
      if (this.state.preemption.active.size === 0) this.refill();
    }
  }

  get kills(): number {
    return this.log.flatMap(({ events }) => events).filter(({ kind }) => kind === "TaskKillRequested").length;
  }

  get started(): number {
    return this.framework(this.web).tasks.size;
  }

  problems(state = this.state): readonly string[] {
    const { problems } = problemsView(state, this.now, (packed) => packed);
    return problems.filter(({ kind }) => kind === "grant-unused").map(({ text }) => text);
  }
}

const declines: Response = (scene, offers) =>
  scene.decline(
    scene.web,
    offers.map(({ id }) => id),
    0,
  );
const launches: Response = (scene, offers) => {
  for (const offer of offers) scene.start(offer);
};
const withdraws: Response = (scene, offers) => {
  declines(scene, offers);
  scene.request(scene.web, {});
  scene.tick();
  scene.refill();
  scene.restate({ id: `run-${scene.now}` });
};
const launchesOther: Response = (scene, offers) => {
  const ids = offers.map((offer) => scene.start(offer, 1));
  scene.tick();
  for (const id of ids) scene.report(scene.web, id, "TASK_FINISHED");
};
const restartsAfter =
  (ms: number): Response =>
  (scene) => {
    scene.disconnectFramework(scene.web);
    scene.tick(ms);
    scene.refill();
    scene.subscribe(scene.framework(scene.web).spec, scene.web);
    scene.do({ kind: "suppress", frameworkId: scene.web, roles: [] });
    scene.restate();
  };

it.each<[string, number, Response, string]>([
  ["declines", 1, declines, "declined"],
  ["does not respond", 2, () => undefined, "did not respond"],
  ["launches another task", 2, launchesOther, "launched another task"],
  ["restarts at once", 2, restartsAfter(1_000), "did not respond"],
  ["restarts slowly", 3, restartsAfter(40_000), "gave up"],
  ["withdraws its demand and states a new run", 3, withdraws, "gave up"],
])("a framework that %s costs %i victims in an hour", (_name, kills, respond, text) => {
  const scene = new Scene();
  scene.play(HOUR, respond);
  expect([scene.kills, scene.problems()]).toEqual([kills, [expect.stringContaining(text)]]);
  expect([scene.state.preemption.holds.size, scene.state.preemption.active.size]).toEqual([0, 0]);
});

it("tries each agent once", () => {
  const scene = new Scene({ agents: 3 });
  scene.play(HOUR, declines);
  expect([scene.kills, scene.problems().length]).toEqual([3, 1]);
  expect(JSON.stringify(scene.log).includes("agentHash")).toBe(true);
});

it("does not blame the framework for a disconnected agent", () => {
  const scene = new Scene({ isBusy: false, agents: 2 }, GANG);
  scene.play(40, (_scene, [, second]) => second && scene.disconnectAgent(second.agentId));
  expect(scene.problems()).toEqual([]);
});

describe("a declined grant", () => {
  function declined(): Scene {
    const scene = new Scene();
    scene.play(60, declines);
    expect([scene.kills, scene.problems().length]).toEqual([1, 1]);
    return scene;
  }

  it("is remembered across a snapshot, a failover and a new run", () => {
    const scene = declined();
    const decoded = decodeSnapshot(encodeSnapshot(scene.state));
    if (!decoded.ok) throw new Error(decoded.error.message);
    scene.state = decoded.value;
    scene.searches = new SearchSchedule();
    scene.failOver();
    scene.restate({ id: "next" });
    scene.play(600, declines);
    expect([scene.kills, scene.problems().length]).toEqual([1, 1]);
  });

  it.each<[string, (scene: Scene) => void]>([
    ["an hour has passed", (scene) => scene.wait(1_000 * HOUR)],
    ["the demand has changed", (scene) => scene.restate({ resources: scalars({ cpus: 1.5 }) })],
    [
      "the agent has changed",
      (scene) => {
        const tasks = scene.liveTasks();
        scene.register(
          scalars({ cpus: 2 }),
          tasks.map((task) => [scene.batch, task.id, task.state]),
          scene.agentIds[0],
          [],
          null,
          "r2",
        );
      },
    ],
    [
      "the work has started there from an ordinary offer",
      (scene) => {
        const { id, agentId } = assertDefined(scene.liveTasks()[0], "no task");
        scene.report(scene.batch, id, "TASK_FINISHED");
        scene.run(scene.web, agentId, { own: 2 });
        scene.report(scene.web, "own", "TASK_FINISHED");
        scene.refill();
        scene.restate();
      },
    ],
  ])("is repeated once %s", (_name, change) => {
    const scene = declined();
    change(scene);
    expect(scene.problems()).toEqual([]);
    scene.play(20, declines);
    expect(scene.kills).toBe(2);
  });

  it("is the reason that the queue gives", () => {
    const { state } = declined();
    expect(JSON.stringify(listQueue(state, state.time))).toContain("its framework declined");
  });

  it("is a problem only while the work waits, and for those who may view it", () => {
    const scene = declined();
    expect(
      scene.problems(withOrigin({ ...scene.state }, { state: scene.state, canViewWork: () => false })),
    ).toEqual([]);
    scene.request(scene.web, {});
    expect(scene.problems()).toEqual([]);
  });

  it("displaces the oldest of UNUSED_GRANTS_MAX records", () => {
    const scene = declined();
    const record = assertDefined(unusedGrantsOf(scene.state, scene.web)[0], "no record");
    const full = Array.from({ length: UNUSED_GRANTS_MAX }, (_, index) => ({ ...record, name: `${index}` }));
    expect(withUnusedGrant(full, record)).toEqual([...full.slice(1), record]);
  });
});

describe("a gang", () => {
  it("costs its victims once, and gets no hold on their agents", () => {
    const scene = new Scene({ agents: 2 }, GANG);
    scene.play(HOUR, declines);
    expect([scene.kills, scene.state.preemption.holds.size, scene.problems().length]).toEqual([2, 0, 1]);
  });

  it("starts on free resources soon after a transient refusal", () => {
    const scene = new Scene({ agents: 2, isBusy: false }, GANG);
    scene.play(30, declines);
    expect(scene.problems()).toHaveLength(1);
    scene.play(70, launches);
    expect([scene.started, scene.problems()]).toEqual([2, []]);
  });

  it.each([0, 1, 2])("finds the two agents that its framework accepts, without agent %i", (index) => {
    const scene = new Scene({ agents: 3, isBusy: false }, GANG);
    const isRefused = ({ agentId }: Offer) => agentId === scene.agentIds[index];
    scene.play(600, (_scene, offers) => (offers.some(isRefused) ? declines : launches)(scene, offers));
    expect(scene.started).toBe(2);
  });
});
