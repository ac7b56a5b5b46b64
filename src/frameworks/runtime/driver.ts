// The step driver runs a framework's pure core for one term. It turns inputs, requests and the timer into steps, persists
// each step's entries, and then performs its effects. After an exception, the core's memory cannot be trusted: nothing
// more is persisted or performed, and the next term recovers from the store.

import { type Deferred, deferred } from "../../kernel/deferred.ts";
import type { Timer } from "../../kernel/ports.ts";
import type { UserRequest } from "../../kernel/user-request.ts";
import type { Guard, History, HistoryItem, RuntimePorts, Supervisor } from "./core.ts";
import { setAside, stepFailed } from "./errors.ts";
import { type Kinded, nameOfEvent, offersOf, partsOf } from "./input-names.ts";
import { CHECKED_RECORDS_PER_STEP, SET_ASIDE_REFUSE_SECONDS, TIMER_MS_MAX } from "./limits.ts";
import { Outbox, type StepOutput } from "./outbox.ts";
import type { Now } from "./steady-time.ts";

/** What a framework supplies to the driver. A `Step` is the core's own context: its state, and the output so far. */
export interface StepCore<Step, Input extends Kinded, Entry, Effect> {
  /** @param user the principal whose request the step executes */
  begin(now: Now, guard: Guard, user?: string): Step;
  handle(step: Step, input: Input): void;
  /** May be called before anything is due. */
  onTimer(step: Step): void;
  /** Ends every step. The effects of one output do not wait for the entries of later outputs. */
  finish(step: Step): readonly StepOutput<Entry, Effect>[];
  /** The time until `onTimer` is due, or infinity. */
  wakeInMs(now: Now): number;
  /** Receives the effects of one or more steps, after their entries are persisted. */
  perform(effects: readonly Effect[]): void;
  /** Asserts the invariants of the whole state. @returns the number of records, so that a large state is checked less often */
  check?(): number;
  /** Names the core's own inputs. An input without a name is never set aside. */
  nameOf?(input: Input): string | undefined;
  /** Lists what the core may remove from the namespaces whose store is crowded. */
  history?(isCrowded: (namespace: string) => boolean, now: Now): readonly Removable<Step>[];
  /** Limits a write, so that its effects do not wait for a long backlog. */
  readonly batchEntriesMax?: number;
  /** The inputs of one event-loop tick share a step. */
  readonly batchesInputs?: boolean;
}

export interface Removable<Step> extends HistoryItem {
  remove(step: Step): void;
}

export interface RunOptions {
  /** Goes to the audit log if the step writes anything, and names the request if it fails. */
  readonly audit?: UserRequest | undefined;
  /**
   * The namespace to which the request adds data, or "". If the store has no room for that, the step waits for the removal of
   * history, and is refused if that does not help. Deletions and the bookkeeping of existing work must not set it.
   */
  readonly addsDataTo?: string;
}

const PRUNING = "the removal of history";

/** Without a runner, as in a unit test, an exception is reported as an unhandled rejection. */
const UNSUPERVISED: Supervisor = {
  onException: (error) => void Promise.reject(error),
  isWary: () => false,
  isSetAside: () => false,
  storeRefusal: () => undefined,
};

export class StepDriver<Step, Input extends Kinded, Entry, Effect> {
  readonly #core: StepCore<Step, Input, Entry, Effect>;
  readonly #ports: RuntimePorts<Entry>;
  readonly #supervisor: Supervisor;
  readonly #outbox: Outbox<Entry, Effect>;
  /** The inputs of this event-loop tick, and the promise that they share. */
  #queued: { readonly inputs: Input[]; readonly done: Deferred<void> } | undefined;
  #timer: { readonly at: number; readonly timer: Timer } | undefined;
  #currentRequest: UserRequest | undefined;
  /** The name of the innermost guard that an exception has passed. */
  #blamed: string | undefined;
  #stepsUntilCheck = 0;

  constructor(core: StepCore<Step, Input, Entry, Effect>, ports: RuntimePorts<Entry>) {
    this.#core = core;
    this.#ports = ports;
    this.#supervisor = ports.supervisor ?? UNSUPERVISED;
    this.#outbox = new Outbox({
      persist: (groups, onBehalfOf) => ports.persist(groups, onBehalfOf),
      send: (effects) => this.#perform(effects),
      batchEntriesMax: core.batchEntriesMax,
    });
    if (core.history !== undefined) this.#supervisor.setHistory?.(this.#history);
  }

  /** Set once the term has ended. */
  get error(): Error | undefined {
    return this.#outbox.error;
  }

  /** Whether `checkRoom` fails. @param namespaces null for any */
  lacksRoom(namespaces: readonly string[] | null = null): boolean {
    return this.#supervisor.storeRefusal(namespaces) !== undefined;
  }

  /** Removes the history of all frameworks from the crowded namespaces, as far as necessary. */
  async makeRoom(): Promise<void> {
    await this.#supervisor.makeRoom?.();
  }

  /** For a request that only its step can classify. Others use `addsDataTo`. @throws RequestError 507 */
  checkRoom(namespaces: readonly string[]): void {
    const refusal = this.#supervisor.storeRefusal(namespaces);
    if (refusal !== undefined) throw refusal;
  }

  /** Resolves when the input's entries are persisted and its effects are performed. Rejects with a `RequestError`. */
  handle(input: Input): Promise<void> {
    if (this.#supervisor.isWary()) return this.#handleInParts(input);
    if (this.#core.batchesInputs !== true) return this.#handleAlone(input);
    if (this.#queued === undefined) {
      this.#queued = { inputs: [], done: deferred() };
      void Promise.resolve().then(() => this.#handleQueued());
    }
    this.#queued.inputs.push(input);
    return this.#queued.done.promise;
  }

  /**
   * Runs `apply` as one step, at once. It must return expected failures as values, because an exception ends the term.
   * Resolves and rejects like `handle`.
   */
  async run<Value>(apply: (step: Step) => Value, options: RunOptions = {}): Promise<Value> {
    const { audit = this.#currentRequest, addsDataTo } = options;
    const name = audit && `the request "${audit.action} ${audit.about.join(", ")}" of ${audit.principal}`;
    if (addsDataTo !== undefined && this.lacksRoom([addsDataTo])) {
      await this.makeRoom();
      this.checkRoom([addsDataTo]);
    }
    if (name !== undefined && this.#supervisor.isSetAside(name)) throw setAside(name);
    let value!: Value;
    this.#handleQueued();
    const applyAndKeep = (step: Step): void => {
      value = apply(step);
    };
    await this.#step(applyAndKeep, () => name, audit);
    // The masters refuse a secret without asking the frameworks for room.
    if (addsDataTo !== undefined && this.lacksRoom([addsDataTo])) await this.makeRoom();
    return value;
  }

  /** Like `run`, for a step whose result nobody waits for. */
  post(apply: (step: Step) => void): void {
    this.run(apply).catch(() => undefined);
  }

  /** Makes `request` the `audit` of the `run` calls inside `act`. */
  onBehalfOf<Value>(request: UserRequest, act: () => Value): Value {
    this.#currentRequest = request;
    try {
      return act();
    } finally {
      this.#currentRequest = undefined;
    }
  }

  /** For an operation that awaits something before its step, and so must pass `audit` itself. */
  get currentRequest(): UserRequest | undefined {
    return this.#currentRequest;
  }

  /** Cancels the timer and rejects all pending and later steps. */
  stop(cause?: Error): void {
    this.#timer?.timer.cancel();
    this.#outbox.close(cause);
  }

  readonly #history: History = (isCrowded) => {
    const items = this.#listHistory(isCrowded);
    return {
      items,
      remove: (due) => {
        const removeAll = (step: Step): void => {
          for (const item of items) if (due.has(item)) item.remove(step);
        };
        return this.#step(removeAll, () => PRUNING);
      },
    };
  };

  #listHistory(isCrowded: (namespace: string) => boolean): readonly Removable<Step>[] {
    if (this.error !== undefined || this.#supervisor.isSetAside(PRUNING)) return [];
    try {
      return this.#core.history?.(isCrowded, this.#ports.clock.now()) ?? [];
    } catch (error) {
      this.#fail(error, PRUNING);
      return [];
    }
  }

  #nameOf(input: Input): string | undefined {
    return nameOfEvent(input) ?? this.#core.nameOf?.(input);
  }

  #handleAlone(input: Input): Promise<void> {
    return this.#step(
      (step) => this.#core.handle(step, input),
      () => this.#nameOf(input),
    );
  }

  /** A status update that is set aside is not acknowledged, so the agent retains it for the next leader. */
  #handleInParts(input: Input): Promise<void> {
    this.#handleQueued();
    const handled = partsOf(input).map((part) => {
      const name = this.#nameOf(part);
      if (name === undefined || !this.#supervisor.isSetAside(name)) return this.#handleAlone(part);
      const offerIds = offersOf(part).map(({ id }) => id.value);
      if (offerIds.length > 0 && this.error === undefined)
        this.#ports.send({ kind: "decline", offerIds, refuseSeconds: SET_ASIDE_REFUSE_SECONDS });
      return Promise.reject(setAside(name));
    });
    const done = deferred();
    done.resolve(Promise.all(handled).then(() => undefined));
    return done.promise;
  }

  #handleQueued(): void {
    if (this.#queued === undefined) return;
    const { inputs, done } = this.#queued;
    this.#queued = undefined;
    const handleAll = (step: Step): void => {
      for (const input of inputs) this.#core.handle(step, input);
    };
    const [only] = inputs;
    done.resolve(this.#step(handleAll, () => (inputs.length === 1 && only ? this.#nameOf(only) : undefined)));
  }

  /** The promise may be ignored. */
  #step(apply: (step: Step) => void, name: () => string | undefined, audit?: UserRequest): Promise<void> {
    let outputs: readonly StepOutput<Entry, Effect>[] = [];
    try {
      if (this.error === undefined) outputs = this.#compute(apply, audit?.principal);
    } catch (error) {
      this.#fail(error, this.#blamed ?? name());
    }
    if (audit !== undefined && outputs.some(({ entries }) => entries.length > 0)) this.#outbox.audit(audit);
    for (const output of outputs.slice(0, -1)) void this.#outbox.add(output);
    return this.#outbox.add(outputs.at(-1) ?? { entries: [], actions: [] });
  }

  #compute(apply: (step: Step) => void, user: string | undefined): readonly StepOutput<Entry, Effect>[] {
    const core = this.#core;
    const now = this.#ports.clock.now();
    const step = core.begin(now, this.#guard, user);
    apply(step);
    const outputs = core.finish(step);
    // A write that fails later cannot be blamed on its input.
    if (this.#supervisor.isWary())
      for (const entry of outputs.flatMap(({ entries }) => entries)) this.#ports.checkEntry?.(entry);
    if (--this.#stepsUntilCheck <= 0)
      this.#stepsUntilCheck = (core.check?.() ?? 0) / CHECKED_RECORDS_PER_STEP;
    this.#setTimer(core.wakeInMs(now));
    return outputs;
  }

  readonly #guard: Guard = (name, work) => {
    if (this.#supervisor.isWary() && this.#supervisor.isSetAside(name())) return undefined;
    try {
      return work();
    } catch (error) {
      this.#blamed ??= name();
      throw error;
    }
  };

  #perform(effects: readonly Effect[]): void {
    try {
      this.#core.perform(effects);
      this.#ports.refreshDemand?.();
    } catch (error) {
      this.#fail(error, undefined);
    }
  }

  #fail(error: unknown, name: string | undefined): void {
    this.stop(stepFailed());
    this.#supervisor.onException(error, name);
  }

  #setTimer(inMs: number): void {
    const delayMs = Math.min(Math.max(0, inMs), TIMER_MS_MAX);
    const isNeeded = inMs !== Number.POSITIVE_INFINITY;
    const at = this.#ports.clock.monotonicMs() + delayMs;
    // An earlier timer stays, so that a busy core does not create one for each step.
    if (isNeeded && this.#timer !== undefined && this.#timer.at <= at) return;
    this.#timer?.timer.cancel();
    this.#timer = undefined;
    if (!isNeeded) return;
    const timer = this.#ports.clock.after(delayMs, () => {
      this.#timer = undefined;
      this.post((step) => this.#core.onTimer(step));
    });
    this.#timer = { at, timer };
  }
}
