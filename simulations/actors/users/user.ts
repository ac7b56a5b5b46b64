// The user of one framework. It has one request at a time for each object, and repeats it until it is acknowledged, refused
// or replaced.
import { LEASE_KEY } from "../../../src/frameworks/runtime/lease.ts";
import { SERVICES_STORE } from "../../../src/frameworks/shared/tasks/secrets.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick } from "../../../src/kernel/random.ts";
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { Trace } from "../../../src/testkit/virtual/trace.ts";
import { type Check, CheckFailure, createCheck } from "../../checkers/check.ts";
import type { ClusterView } from "../../checkers/workloads/view.ts";
import type { FrameworksMachine } from "../../processes/frameworks-machine.ts";
import type { Features } from "../../worlds/workloads/features.ts";
import { type Goal, idOf, markerOf, ownerOf, type UserObject, type Waiting, type Work } from "./objects.ts";
import { drawPlacement } from "./placement.ts";

const check: Check = createCheck("acknowledged");
export const checkValid: Check = createCheck("definitions-are-valid");

const BACKOFF_US = 10_000_000;
const POLL_US = 500_000;

export interface UserOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  readonly machines: readonly FrameworksMachine[];
  readonly view: ClusterView;
  readonly has: Features;
  /** The longest pause between two requests. */
  readonly pauseMs: number;
}

/** A refusal changes nothing. */
export type Response = "acknowledged" | "refused";

export abstract class User<Core> {
  abstract readonly store: string;
  /** The store keys of definitions start with it. */
  protected abstract readonly prefix: string;
  protected readonly options: UserOptions;
  protected readonly goals = new Map<UserObject, Goal>();
  /** The goals that the store must have. An object is absent while the result of a request is unknown. */
  protected acknowledged = new Map<UserObject, Goal>();
  protected isStopped = false;
  readonly #objects: readonly UserObject[];
  readonly #inFlight = new Set<UserObject>();
  readonly #failures = new Map<UserObject, { readonly count: number; readonly retryAt: number }>();
  #life: Incarnation = { name: "user", alive: true };
  #releases = 0;

  /** @param objects the first request is for the first one */
  constructor(options: UserOptions, objects: readonly UserObject[]) {
    this.options = options;
    this.#objects = objects;
  }

  abstract waiting(): readonly Waiting[];
  /** Undefined unless the framework is active on the machine. */
  protected abstract coreOf(machine: FrameworksMachine): Core | undefined;
  /** The fields that only this framework has. */
  protected abstract drawFields(object: UserObject): Partial<Work>;
  protected abstract drawCount(work: Work): number;
  /** Must be idempotent. Rejects if the request should be repeated. */
  protected abstract apply(core: Core, object: UserObject, goal: Goal): Promise<Response>;

  get core(): Core | undefined {
    const leader = this.options.machines.find((machine) => this.#holdsLease(machine));
    return leader && this.coreOf(leader);
  }

  start(): void {
    const { loop, random, pauseMs } = this.options;
    loop.schedule(between(random, 0, pauseMs) * 1_000, this.#life, () => {
      this.#act();
      this.start();
    });
  }

  /** Only repeats requests from now on. */
  stop(): void {
    this.isStopped = true;
  }

  /** @returns a function to call at the restore of a backup that is taken now. The user then waits for `resume`. */
  mark(): () => void {
    const acknowledged = new Map(this.acknowledged);
    return () => {
      this.#life.alive = false;
      this.#inFlight.clear();
      this.acknowledged = acknowledged;
    };
  }

  /** Repeats the changes that followed the backup, as the manual says. */
  resume(): void {
    this.#life = { name: "user", alive: true };
    this.acknowledged.clear();
    this.start();
  }

  /** Must hold after every change of the store. */
  checkStore(): void {
    const stored = this.stored(this.prefix);
    for (const goal of this.acknowledged.values()) {
      if (goal === null) continue;
      const marker = markerOf(goal.work);
      const isStored = stored.some(({ value }) => value.includes(marker));
      check(isStored, "an acknowledged object is not in the store", () => ({ marker }));
    }
  }

  /** Tasks may be missing, because another checker decides whether they have room. */
  whyNotDone(running: readonly SimContainer[]): string | null {
    for (const object of this.goals.keys()) {
      const why = this.whyNotReached(object, running, true);
      if (why !== null) return `${idOf(object)} ${why}`;
    }
    return null;
  }

  /** The ids of the objects whose tasks the framework may be about to kill. */
  changing(running: readonly SimContainer[]): readonly string[] {
    return [...this.goals.keys()].filter((each) => this.whyNotReached(each, running, false)).map(idOf);
  }

  protected stored(prefix: string) {
    return this.options.view.replica.stored(this.store, prefix);
  }

  protected whyNotReached(
    object: UserObject,
    running: readonly SimContainer[],
    mayWait: boolean,
  ): string | null {
    const goal = this.acknowledged.get(object);
    if (goal === undefined) return "has a request that is not acknowledged";
    const markers = running.map(ownerOf).flatMap((owner) => (owner?.id === idOf(object) ? owner.marker : []));
    const isReached = goal === null ? markers.length === 0 : this.areExpected(goal, markers, mayWait);
    return isReached ? null : `runs [${markers}], not ${JSON.stringify(goal)}`;
  }

  /** @param markers of the object's running containers */
  protected areExpected(
    { work, count }: NonNullable<Goal>,
    markers: readonly string[],
    mayWait: boolean,
  ): boolean {
    const current = markers.filter((marker) => marker === markerOf(work)).length;
    // A rolling update that waits keeps the old instances.
    return current < count ? mayWait : markers.length === count;
  }

  protected define(object: UserObject, fields: Partial<Work>): Work {
    return this.options.view.define({ ...object, release: ++this.#releases, cpus: 1, mem: 32, ...fields });
  }

  /** A version that needs the same room. */
  protected nextVersion(object: UserObject, { work, count }: NonNullable<Goal>): Goal {
    const { release: _, ...same } = work;
    return { work: this.define(object, same), count };
  }

  /** The user sends the request at its next turn. */
  protected want(object: UserObject, goal: Goal): void {
    this.goals.set(object, goal);
    this.acknowledged.delete(object);
    this.#failures.delete(object);
  }

  protected change(object: UserObject): void {
    this.want(object, this.#draw(object));
  }

  #act(): void {
    const { random, machines } = this.options;
    const active = machines.filter((machine) => this.coreOf(machine) !== undefined);
    if (active.length === 0) return;
    const changed = pick(random, this.#objects.slice(0, this.goals.size * 2 + 1));
    const before = new Map(this.acknowledged);
    if (!this.isStopped && !this.#inFlight.has(changed)) this.change(changed);
    for (const [object, goal] of this.goals)
      if (this.#isDue(object)) this.#request(pick(random, active), object, goal, before.get(object));
  }

  #isDue(object: UserObject): boolean {
    const { retryAt = 0 } = this.#failures.get(object) ?? {};
    return !this.acknowledged.has(object) && !this.#inFlight.has(object) && retryAt <= this.options.loop.now;
  }

  #backOff(object: UserObject): void {
    const { count = 0 } = this.#failures.get(object) ?? {};
    this.#failures.set(object, {
      count: count + 1,
      retryAt: this.options.loop.now + Math.min(count, 2) * BACKOFF_US,
    });
  }

  #draw(object: UserObject): Goal {
    const { random, has } = this.options;
    const now = this.goals.get(object) ?? null;
    if (now !== null && chance(random, 1 / 8)) return null;
    if (now !== null && (!has.updates || chance(random, 1 / 3)))
      return { work: now.work, count: this.drawCount(now.work) };
    if (now !== null && chance(random, 1 / 2)) return this.nextVersion(object, now);
    const termMs = pick(random, [0, 0, 500, -1]);
    const work = this.define(object, {
      termMs,
      ...drawPlacement(random, has, object),
      ...this.drawFields(object),
    });
    return { work, count: this.drawCount(work) };
  }

  #holdsLease({ name }: FrameworksMachine): boolean {
    const lease = this.options.view.replica
      .stored(SERVICES_STORE, LEASE_KEY)
      .find(({ key }) => key === LEASE_KEY);
    return lease?.value.includes(`"${name}:`) === true;
  }

  /**
   * There is no timeout: the request must end, or its term.
   * @param before what a refusal leaves in effect. If that is unknown, the user removes the object.
   */
  #request(machine: FrameworksMachine, object: UserObject, goal: Goal, before: Goal | undefined): void {
    const { loop, trace, view } = this.options;
    const [core, life] = [this.coreOf(machine), this.#life];
    let isOpen = true;
    const end = (result: unknown): void => {
      if (result instanceof CheckFailure) throw result;
      if (!isOpen || !life.alive) return;
      isOpen = false;
      this.#inFlight.delete(object);
      trace.line("user", `${idOf(object)}: ${result}`);
      if (this.goals.get(object) !== goal) return;
      if (result === "refused") this.want(object, before ?? null);
      const inEffect = result === "acknowledged" ? goal : result === "refused" ? before : undefined;
      if (inEffect === undefined) {
        this.#backOff(object);
        return;
      }
      this.acknowledged.set(object, inEffect);
      view.changes.settled(object, inEffect);
      loop.schedule(0, life, () => this.checkStore());
    };
    // A deposed leader responds from stale state to a request that changes nothing there.
    const respond = (response: Response): void =>
      end(this.#holdsLease(machine) ? response : "the leader is deposed");
    const poll = (): void => {
      if (this.coreOf(machine) !== core) end("the term has ended");
      else if (isOpen) loop.schedule(POLL_US, life, poll);
    };
    trace.line("user", `requests ${idOf(object)}`, () => goal);
    view.changes.requested(object, goal);
    this.#inFlight.add(object);
    // Runs as part of the process, so that a paused or dead process does not respond.
    if (core !== undefined && machine.life !== null)
      loop.schedule(0, machine.life, () => this.apply(core, object, goal).then(respond, end));
    poll();
  }
}
