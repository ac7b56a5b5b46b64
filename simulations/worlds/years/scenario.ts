// The course of the years world. The machine with the databases is absent once in each quarter. The services process and
// the master restart only in the first year and at the end, because a restart hides what grows in their memory.
import { isDeepStrictEqual } from "node:util";
import type { Problem } from "../../../src/explain/problems/problem.ts";
import { SERVICES_FRAMEWORK } from "../../../src/kernel/built-in/frameworks.ts";
import { between } from "../../../src/kernel/random.ts";
import { WorkloadViews } from "../../../src/testkit/built-ins/views.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import { checkState } from "../../checkers/nothing-twice.ts";
import { Growth } from "../../checkers/years/growth.ts";
import { checkProblems } from "../../checkers/years/problems.ts";
import { sizesOf } from "../../checkers/years/sizes.ts";
import { QUARTER_DAYS, WEEK_DAYS, YEAR_DAYS } from "./calendar.ts";
import { workInLab } from "./lab.ts";
import { Machines, STORAGE_MACHINE } from "./machines.ts";
import { People } from "./people.ts";
import { DATABASES, Shop } from "./shop.ts";
import type { Site } from "./site.ts";

const check: Check = createCheck("time-harms-nothing");

export class Scenario {
  readonly #site: Site;
  readonly #machines: Machines;
  readonly #shop: Shop;
  readonly #people: People;
  readonly #growth = new Growth();

  constructor(site: Site) {
    this.#site = site;
    this.#machines = new Machines(site);
    this.#shop = new Shop(site);
    this.#people = new People(site);
  }

  async play(days: number): Promise<void> {
    const site = this.#site;
    this.#machines.start();
    await this.#untilConnected();
    await site.createNamespace("lab");
    await this.#shop.start();
    while (site.day < days) {
      const dayOfQuarter = site.day % QUARTER_DAYS;
      if (dayOfQuarter === 4) await this.#withoutStorageMachine(between(site.random, 15, 20));
      else if (dayOfQuarter === 50 && site.day < YEAR_DAYS) await this.#restartAll();
      await this.#workday();
    }
    this.#growth.check();
    await this.#restartAll();
    await this.#workday();
  }

  async #restartAll(): Promise<void> {
    await this.#withoutServices(between(this.#site.random, 8, 11));
    await this.#restartMaster();
  }

  async #workday(): Promise<void> {
    const site = this.#site;
    await this.#shop.work();
    await this.#people.work();
    await workInLab(site);
    await site.finishWork();
    await this.#machines.work();
    if (site.day % (2 * WEEK_DAYS) === 0) {
      checkState(site.world.state());
      this.#growth.record(site.day / YEAR_DAYS, sizesOf(site.world));
    }
    await this.#endDay();
  }

  async #endDay(): Promise<void> {
    await checkProblems(this.#site.world, (problem) => this.#isReal(problem));
    await this.#site.skipToNextDay();
  }

  #isReal({ kind, id = "" }: Problem): boolean {
    if (kind === "agent-unreachable") return this.#machines.isMissed(id);
    if (kind === "volume-unavailable") return id in DATABASES && !this.#machines.named(STORAGE_MACHINE).isUp;
    return kind === "scheduler-down" && this.#site.world.builtIns.active === undefined;
  }

  async #withoutStorageMachine(days: number): Promise<void> {
    const machine = this.#machines.named(STORAGE_MACHINE);
    const before = [...machine.volumes.dirs];
    await this.#machines.powerOff(machine, days - 1);
    for (let i = 0; i < days; i++) await this.#workday();
    await this.#machines.powerOn(machine);
    const views = new WorkloadViews(this.#site.world);
    for (const path of Object.keys(DATABASES))
      await this.#site.until(`${path} runs again`, () => views.service(path).running === 1);
    const after = [...machine.volumes.dirs];
    check(isDeepStrictEqual(after, before), "the volumes have changed", () => ({ before, after }));
    this.#site.count("a machine with volumes returns");
  }

  async #withoutServices(days: number): Promise<void> {
    const { builtIns, probes } = this.#site.world;
    await this.#site.finishWork();
    const running = [...this.#site.world.state().frameworks.values()]
      .filter(({ spec }) => spec.name === SERVICES_FRAMEWORK)
      .flatMap(({ tasks }) => [...tasks.keys()])
      .filter((id) => probes.isRunning(id));
    builtIns.machines[0]?.kill();
    await this.#site.until("the frameworks are disconnected", () => this.#connectedFrameworks() === 0);
    for (let i = 0; i < days; i++) await this.#endDay();
    builtIns.machines[0]?.start();
    await this.#untilConnected();
    const removed = [...this.#site.world.state().completedFrameworks.values()].map(({ spec }) => spec.name);
    check(removed.length === 0, "a built-in framework was removed", () => ({ removed }));
    const killed = running.filter((id) => !probes.isRunning(id));
    check(killed.length === 0, "tasks were killed while no services process ran", () => ({ killed }));
    this.#site.count("the services process returns");
  }

  async #restartMaster(): Promise<void> {
    for (const machine of this.#site.world.masters) {
      machine.kill();
      machine.start();
    }
    await this.#untilConnected();
    this.#site.count("the master restarts");
  }

  #untilConnected(): Promise<void> {
    const { world } = this.#site;
    return this.#site.until(
      "the agents and the frameworks are connected",
      () => world.isReady() && world.builtIns.active !== undefined && this.#connectedFrameworks() === 2,
    );
  }

  #connectedFrameworks(): number {
    return [...this.#site.world.state().frameworks.values()].filter(
      ({ connection }) => connection.kind === "connected",
    ).length;
  }
}
