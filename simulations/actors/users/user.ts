// The user of one framework. It changes one object at a time, and repeats a request until it is acknowledged or replaced.
import { LEASE_KEY } from "../../../src/frameworks/runtime/lease.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick } from "../../../src/kernel/random.ts";
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { Trace } from "../../../src/testkit/virtual/trace.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import type { LogReplica } from "../../checkers/log-replica.ts";
import type { MixedMachine } from "../../worlds/mixed/machine.ts";
import { STORE_NAME } from "../../worlds/services/machine.ts";
import { type Goal, idOf, LAB, markerOf, ownerOf, type UserObject } from "./objects.ts";

const check: Check = createCheck("acknowledged");

const PAUSE_MS_MAX = 2_000;
const POLL_US = 500_000;

export interface UserOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  readonly machines: readonly MixedMachine[];
  readonly replica: LogReplica;
}

export abstract class User<Core> {
  abstract readonly store: string;
  requests = 0;
  /** The store keys of definitions start with it. */
  protected abstract readonly prefix: string;
  /** The first request is for the first one. */
  protected abstract readonly objects: readonly UserObject[];
  protected readonly options: UserOptions;
  readonly #goals = new Map<UserObject, Goal>();
  /** The goals that the store must have. An object is absent while the result of a request is unknown. */
  #acknowledged = new Map<UserObject, Goal>();
  #life: Incarnation = { name: "user", alive: true };
  #isStopped = false;
  #releases = 0;

  constructor(options: UserOptions) {
    this.options = options;
  }

  /** Undefined unless the framework is active on the machine. */
  protected abstract coreOf(machine: MixedMachine): Core | undefined;
  protected abstract drawCount(object: UserObject): number;
  /** Must be idempotent. Rejects if the request is refused. */
  protected abstract apply(core: Core, object: UserObject, goal: Goal): Promise<void>;

  get isActive(): boolean {
    return this.options.machines.some((machine) => this.coreOf(machine) !== undefined);
  }

  start(): void {
    const { loop, random } = this.options;
    loop.schedule(between(random, 0, PAUSE_MS_MAX) * 1_000, this.#life, () => this.#act());
  }

  /** Only repeats requests from now on. */
  stop(): void {
    this.#isStopped = true;
  }

  /** @returns a function to call at the restore of a backup that is taken now. The user then waits for `resume`. */
  mark(): () => void {
    const acknowledged = new Map(this.#acknowledged);
    return () => {
      this.#life.alive = false;
      this.#acknowledged = acknowledged;
    };
  }

  /** Repeats the changes that followed the backup, as the manual says. */
  resume(): void {
    this.#life = { name: "user", alive: true };
    this.#acknowledged.clear();
    this.start();
  }

  /** Must hold after every change of the store. */
  checkStore(): void {
    const stored = this.options.replica.stored(this.store, this.prefix);
    for (const [object, goal] of this.#acknowledged) {
      if (goal === null) continue;
      const marker = markerOf(object, goal.release);
      const isStored = stored.some(({ value }) => value.includes(marker));
      check(isStored, "an acknowledged object is not in the store", () => ({ marker }));
    }
  }

  whyNotDone(running: readonly SimContainer[]): string | null {
    for (const object of this.#goals.keys()) {
      const why = this.whyNotReached(object, running, object.namespace === LAB);
      if (why !== null) return `${idOf(object)} ${why}`;
    }
    return null;
  }

  /** The ids of the objects whose tasks the framework may be about to kill. */
  changing(running: readonly SimContainer[]): readonly string[] {
    return [...this.#goals.keys()].filter((each) => this.whyNotReached(each, running, false)).map(idOf);
  }

  /** @param mayWait whether a limit may keep tasks from running */
  protected whyNotReached(
    object: UserObject,
    running: readonly SimContainer[],
    mayWait: boolean,
  ): string | null {
    const goal = this.#acknowledged.get(object);
    if (goal === undefined) return "has a request that is not acknowledged";
    const markers = running.flatMap((each) =>
      ownerOf(each)?.id === idOf(object) ? [ownerOf(each)?.marker] : [],
    );
    return this.areExpected(object, goal, markers, mayWait)
      ? null
      : `runs [${markers}], not ${JSON.stringify(goal)}`;
  }

  /** @param markers of the object's running containers */
  protected areExpected(
    object: UserObject,
    goal: Goal,
    markers: readonly unknown[],
    mayWait: boolean,
  ): boolean {
    if (goal === null) return markers.length === 0;
    const current = markers.filter((marker) => marker === markerOf(object, goal.release)).length;
    // A rolling update that waits keeps the old instances.
    return mayWait ? current <= goal.count : current === goal.count && markers.length === goal.count;
  }

  #act(): void {
    const { random, machines } = this.options;
    const open = [...this.#goals.keys()].filter((object) => !this.#acknowledged.has(object));
    const isRepeat = this.#isStopped || (open.length > 0 && chance(random, 2 / 3));
    const active = machines.filter((machine) => this.coreOf(machine) !== undefined);
    if (active.length === 0 || (isRepeat && open.length === 0)) {
      this.start();
      return;
    }
    const object = pick(
      random,
      isRepeat ? open : this.requests === 0 ? this.objects.slice(0, 1) : this.objects,
    );
    if (!isRepeat) this.#goals.set(object, this.#draw(object));
    this.#request(pick(random, active), object, this.#goals.get(object) ?? null);
  }

  #draw(object: UserObject): Goal {
    const { random } = this.options;
    const now = this.#goals.get(object) ?? null;
    if (now !== null && chance(random, 1 / 5)) return null;
    const release = now === null || chance(random, 1 / 3) ? ++this.#releases : now.release;
    return { release, count: this.drawCount(object) };
  }

  #holdsLease({ name }: MixedMachine): boolean {
    const lease = this.options.replica.stored(STORE_NAME, LEASE_KEY).find(({ key }) => key === LEASE_KEY);
    return lease?.value.includes(`"${name}:`) === true;
  }

  /** There is no timeout: the request must end, or its term. */
  #request(machine: MixedMachine, object: UserObject, goal: Goal): void {
    const { loop, trace } = this.options;
    const [core, life] = [this.coreOf(machine), this.#life];
    let isOpen = true;
    const end = (error?: unknown): void => {
      if (!isOpen || !life.alive) return;
      isOpen = false;
      trace.line("user", `${idOf(object)} ${JSON.stringify(goal)}: ${error ?? "acknowledged"}`);
      if (error === undefined) this.#acknowledged.set(object, goal);
      loop.schedule(0, life, () => this.checkStore());
      this.start();
    };
    // A deposed leader responds from stale state to a request that changes nothing there.
    const succeed = (): void => end(this.#holdsLease(machine) ? undefined : "the leader is deposed");
    const poll = (): void => {
      if (this.coreOf(machine) !== core) end("the term has ended");
      else if (isOpen) loop.schedule(POLL_US, life, poll);
    };
    this.requests += 1;
    this.#acknowledged.delete(object);
    // Runs as part of the process, so that a paused or dead process does not respond.
    if (core !== undefined && machine.life !== null)
      loop.schedule(0, machine.life, () => this.apply(core, object, goal).then(succeed, end));
    poll();
  }
}
