// A user of the services framework: creates, scales, updates, promotes, rolls back and removes apps.

import { remove } from "../../../src/frameworks/services/definitions/index.ts";
import type { Services } from "../../../src/frameworks/services/interfaces.ts";
import { SERVICES_STORE } from "../../../src/frameworks/shared/tasks/secrets.ts";
import { chance, pick } from "../../../src/kernel/random.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { replacementsOf } from "../../checkers/workloads/replacements.ts";
import type { FrameworksMachine } from "../../processes/frameworks-machine.ts";
import { definitionOf, drawVersion } from "./app-versions.ts";
import {
  type Goal,
  idOf,
  LAB,
  minimumOf,
  nameOf,
  objectOf,
  SHOP,
  type UserObject,
  type Waiting,
  type Work,
} from "./objects.ts";
import { putApp } from "./put-app.ts";
import { checkValid, type Response, User, type UserOptions } from "./user.ts";

const START_FIRST = { minimumHealthCapacity: 1, maximumOverCapacity: 1 };
const STOP_FIRST = { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 };
const STRATEGIES = [
  START_FIRST,
  START_FIRST,
  STOP_FIRST,
  { minimumHealthCapacity: 0.5, maximumOverCapacity: 1 },
  { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
];
/** How long the user of a single service watches a change that has not succeeded. */
const PATIENCE_MS = 25_000;

function appsOf({ has, random }: UserOptions): readonly UserObject[] {
  if (has.oneService) return [objectOf("app", pick(random, [SHOP, LAB]), "web")];
  return [
    objectOf("app", LAB, "db", has.volumes),
    objectOf("app", has.nestedRoles ? `${SHOP}/front` : SHOP, "web"),
    objectOf("app", SHOP, "db", has.volumes),
    objectOf("app", "*", "web"),
  ];
}

export class AppsUser extends User<Services> {
  readonly store = SERVICES_STORE;
  protected readonly prefix = "spec/";
  readonly #fixed = new Set<UserObject>();

  constructor(options: UserOptions) {
    super(options, appsOf(options));
  }

  waiting(): readonly Waiting[] {
    return [...this.acknowledged.values()].flatMap((goal) => {
      // The rollout of a broken version stalls.
      if (goal === null || goal.work.defect) return [];
      const { work, count } = goal;
      const { canaries } = this.options.view;
      const tasks = this.options.view.tasksOf(work);
      if (tasks.filter((task) => task.work === work).length >= canaries.wantedOf(goal)) return [];
      const stopsFirst =
        tasks.length === 1 && count === 1 && minimumOf(goal) === 0 && !canaries.mayBePaused(work);
      return { work, together: 1, replaces: stopsFirst ? tasks[0]?.id : undefined };
    });
  }

  replacements(): readonly Waiting[] {
    return [...this.acknowledged.values()].flatMap((goal) =>
      goal ? replacementsOf(this.options.view, goal) : [],
    );
  }

  /** Rolls back or fixes the broken versions, and promotes the other canaries. */
  endRollouts(): void {
    for (const [object, goal] of this.acknowledged)
      if (goal?.work.defect) this.want(object, this.#rollback(object) ?? this.#fix(object, goal));
      else if (goal && this.options.view.canaries.mayBePaused(goal.work))
        this.want(object, { ...goal, action: "promote" });
  }

  rebalance(): void {
    this.options.view.changes.touch("rebalance");
    this.core?.rebalance([...this.goals.keys()].map(nameOf), { dryRun: false }).catch(() => undefined);
  }

  override whyNotDone(running: readonly SimContainer[]): string | null {
    const wanted = [...this.goals.values()].reduce((sum, goal) => sum + (goal?.count ?? 0), 0);
    const { length: stored } = this.stored("instance/");
    const isExact = stored === wanted || this.waiting().length > 0;
    return super.whyNotDone(running) ?? (isExact ? null : `the store has ${stored} instances, not ${wanted}`);
  }

  protected coreOf({ services }: FrameworksMachine): Services | undefined {
    return services;
  }

  protected override change(object: UserObject): void {
    const { random, has, view } = this.options;
    const goal = this.acknowledged.get(object);
    const isPaused = goal != null && view.canaries.mayBePaused(goal.work);
    const rollback =
      (isPaused || goal?.work.defect) && chance(random, 1 / 6) ? this.#rollback(object) : undefined;
    if (rollback) this.want(object, rollback);
    else if (isPaused && chance(random, 1 / 4)) this.want(object, { ...goal, action: "promote" });
    else if (!has.oneService || !goal) super.change(object);
    else if (this.#isWatching(goal.work)) return;
    else if (has.updates && chance(random, 1 / 2)) this.want(object, this.nextVersion(object, goal));
    else super.change(object);
  }

  /** The user removes the app if the fix has been refused. */
  #fix(object: UserObject, goal: NonNullable<Goal>): Goal {
    if (this.#fixed.has(object)) return null;
    this.#fixed.add(object);
    return this.nextVersion(object, goal);
  }

  #isWatching(work: Work): boolean {
    const { view, random } = this.options;
    const isRecent = view.changes.isTouchedSince(view.nowMs - PATIENCE_MS, idOf(work));
    return isRecent && view.healthyVersions.of(work)?.work !== work && chance(random, 7 / 8);
  }

  /** Undefined unless the user knows the result: the only change since the healthy version is the one to undo. */
  #rollback(object: UserObject): Goal | undefined {
    const { changes, healthyVersions } = this.options.view;
    const previous = changes.goalsSince(0, object).at(-2);
    if (!previous || previous.work !== healthyVersions.of(object)?.work) return undefined;
    return { ...previous, action: "rollback" };
  }

  protected override define(object: UserObject, fields: Partial<Work>): Work {
    const { random, has } = this.options;
    const mayStall = !this.isStopped && this.goals.get(object) != null;
    return super.define(object, { ...fields, ...drawVersion(random, has, object, mayStall) });
  }

  protected drawFields({ hasVolume, role }: UserObject): Partial<Work> {
    const { random, has } = this.options;
    return {
      upgradeStrategy: hasVolume ? STOP_FIRST : pick(random, STRATEGIES),
      ...(has.atQuota && { cpus: this.#quotaOf(role) / pick(random, [1, 2, 2, 4]) }),
    };
  }

  #quotaOf(role: string): number {
    const { guarantees, limits } = this.options.view.options.roles[role] ?? {};
    return (guarantees ?? limits)?.cpus ?? 1;
  }

  protected drawCount({ hasVolume, role, cpus }: Work): number {
    if (this.options.has.atQuota) return this.#quotaOf(role) / cpus;
    return pick(this.options.random, hasVolume ? [1, 1, 1, 1, 2] : [1, 2, 2, 3, 4]);
  }

  protected async apply(services: Services, object: UserObject, goal: Goal): Promise<Response> {
    const id = nameOf(object);
    if (goal === null) {
      // The only possible refusal is that the app does not exist.
      await services.change(remove("app", id).change, { force: true });
      return "acknowledged";
    }
    // A restore may have lost the version, which the user then sends again.
    if (goal.action === "promote" && this.#isDesired(services, goal))
      return await this.#promote(services, goal.work);
    if (goal.action === "rollback") return await this.#rollBack(services, goal);
    const { random, view, machines } = this.options;
    const machine = machines.find((each) => each.services === services);
    if (!machine?.ports?.namespaces.current.policies.has(LAB))
      throw new Error("the process has not seen the namespaces yet");
    const changed = await putApp(machine, id, definitionOf(goal), chance(random, 3 / 4));
    if (changed.ok) return "acknowledged";
    const { error } = changed;
    if (error.kind === "locked" || error.status === 503) throw new Error(error.kind);
    // The check before a stop names no fields.
    checkValid(!("details" in error.body), "an app is invalid", () => ({ id, error }));
    this.options.trace.line("user", `${id} is refused`, () => error);
    view.note("an update is refused");
    return "refused";
  }

  #isDesired(services: Services, { work, count }: NonNullable<Goal>): boolean {
    const spec = services.state().desired.specs.get(nameOf(work));
    return (
      spec?.kind === "app" && spec.definition.instances === count && this.options.view.workIn(spec) === work
    );
  }

  /** Without force, the framework refuses canaries that are not healthy. The goal stays the same in either case. */
  async #promote(services: Services, work: Work): Promise<Response> {
    const [{ view }, force] = [this.options, this.isStopped];
    const { ok } = await services.promote(nameOf(work), { force });
    if (ok) view.note("canaries are promoted by hand");
    if (ok || force) view.canaries.promoted(work);
    return "acknowledged";
  }

  async #rollBack(services: Services, goal: NonNullable<Goal>): Promise<Response> {
    const { view } = this.options;
    const { deployments } = services.state();
    if (this.#isDesired(services, goal)) return "acknowledged";
    const deployment = [...deployments.values()].find(({ after }) => after.has(nameOf(goal.work)));
    if (deployment === undefined) return "refused";
    await services.cancelDeployment(deployment.id, { force: false, specId: nameOf(goal.work) });
    view.note(deployment.canaries ? "canaries are rolled back" : "a deployment is rolled back");
    return "acknowledged";
  }

  protected override whyNotReached(object: UserObject, running: readonly SimContainer[], mayWait: boolean) {
    if (super.whyNotReached(object, running, false) !== null)
      return super.whyNotReached(object, running, mayWait);
    const isDeploying = this.stored("deployment/").some(({ value }) => value.includes(`"${nameOf(object)}"`));
    return isDeploying ? "has a deployment" : null;
  }
}
