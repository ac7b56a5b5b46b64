// Brings the core to life: takes inputs and requests, has the keeper write what followed from them, and lets actions out after that.
// While something is being written the next steps are made already; what they leave is written together.

import type { Timer } from "../../../kernel/ports.ts";
import { ok, type Result } from "../../../kernel/result.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { PathId } from "../definitions/types.ts";
import type { ServicesState, Wanted } from "../model.ts";
import type { Changed, ChangeOptions, Killed, KillOptions, Locked, MarathonEvent } from "../parts.ts";
import type { Action } from "./actions.ts";
import { forgetDelay } from "./backoff.ts";
import { cancelDeployment, changeWanted, killInstances } from "./change.ts";
import { type Core, type Left, newCore, snapshotOf } from "./core.ts";
import type { Input } from "./inputs.ts";
import { type Kept, keyOf } from "./kept.ts";
import { ENTRIES_AT_ONCE_MAX, TIMER_MS_MAX } from "./limits.ts";
import { load } from "./load.ts";
import type { CorePorts, RunningServices, StartServices } from "./ports.ts";
import { settle, take } from "./step.ts";

export const startServices: StartServices = (ports, entries) => new CoreServices(ports, entries);

interface Part extends Left {
  /** The last one of its step. */
  readonly isEnd: boolean;
}

/** Resolves or rejects who waits for a step to be kept. */
interface Waiter {
  /** Its number. */
  readonly step: number;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

class CoreServices implements RunningServices {
  private readonly ports: CorePorts;
  private readonly core: Core;
  private readonly listeners = new Set<(event: MarathonEvent) => void>();
  private inputs: Input[] = [];
  /** Of steps, not kept yet, in their order. */
  private parts: Part[] = [];
  /** How many there were, and how many of them are kept. */
  private stepsMade = 0;
  private stepsKept = 0;
  private waiters: Waiter[] = [];
  /** During `onBehalfOf`. */
  private requested: UserRequest | undefined;
  /** Carried out, and not written yet. */
  private readonly requests: UserRequest[] = [];
  private isWriting = false;
  /** Why nothing is taken any more. */
  private over: Error | undefined;
  private timer: Timer | undefined;
  private wakeAt = Number.POSITIVE_INFINITY;
  private shown: ServicesState | undefined;

  constructor(ports: CorePorts, entries: Iterable<Kept>) {
    this.ports = ports;
    this.core = newCore(ports.random, ports);
    this.core.nowMs = ports.clock.wallMs();
    load(this.core, entries);
    this.finish(() => settle(this.core));
  }

  state(): ServicesState {
    this.shown ??= snapshotOf(this.core);
    return this.shown;
  }

  async change<Refused>(
    change: (wanted: Wanted, version: string) => Result<Wanted, Refused>,
    options?: ChangeOptions,
  ): Promise<Result<Changed, Refused | Locked>> {
    let refused: Result<Wanted, Refused> | undefined;
    const changed = await this.request(() =>
      changeWanted(
        this.core,
        (wanted, version) => {
          refused = change(wanted, version);
          return refused.ok ? refused.value : undefined;
        },
        options,
      ),
    );
    if (!changed.ok) return changed;
    if (changed.value !== undefined) return ok(changed.value);
    if (refused === undefined || refused.ok)
      throw new Error("a change that was taken gives what has changed");
    return refused;
  }

  kill(instanceIds: readonly string[], options: KillOptions = {}): Promise<Result<Killed, Locked>> {
    return this.request(() => killInstances(this.core, instanceIds, options));
  }

  async cancelDeployment(
    id: string,
    { force }: { readonly force: boolean },
  ): Promise<Result<Changed | undefined, Locked>> {
    return ok(await this.request(() => cancelDeployment(this.core, id, force)));
  }

  resetDelay(specId: PathId): boolean {
    if (this.over !== undefined) return false;
    return this.finish(() => {
      const wasDelayed = forgetDelay(this.core, specId);
      settle(this.core);
      return wasDelayed;
    });
  }

  onBehalfOf<Value>(request: UserRequest, act: () => Value): Value {
    this.requested = request;
    try {
      return act();
    } finally {
      this.requested = undefined;
    }
  }

  listen(listener: (event: MarathonEvent) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** Those that come in one turn of the event loop are one step. */
  take(input: Input): Promise<void> {
    if (this.over !== undefined) return Promise.reject(this.over);
    this.inputs.push(input);
    if (this.inputs.length === 1) void Promise.resolve().then(() => this.takeAll());
    return this.kept(this.stepsMade + 1);
  }

  stop(): void {
    this.end(new Error("the services are not active any more"));
  }

  private takeAll(): void {
    if (this.over !== undefined || this.inputs.length === 0) return;
    const { inputs } = this;
    this.inputs = [];
    this.finish(() => take(this.core, inputs));
  }

  /** What came before is taken before. */
  private async request<Answer>(decide: () => Answer): Promise<Answer> {
    if (this.over !== undefined) throw this.over;
    this.takeAll();
    const answer = this.finish(() => {
      const decided = decide();
      // A refused request leaves nothing to write.
      if (this.requested !== undefined && this.core.entries.length > 0) this.requests.push(this.requested);
      settle(this.core);
      return decided;
    });
    await this.kept(this.stepsMade);
    return answer;
  }

  private finish<Answer>(step: () => Answer): Answer {
    const { core } = this;
    core.nowMs = this.ports.clock.wallMs();
    const answer = step();
    this.shown = undefined;
    for (const part of core.parts.splice(0)) this.parts.push({ ...part, isEnd: false });
    this.parts.push({ entries: core.entries, actions: core.actions, isEnd: true });
    this.stepsMade++;
    core.entries = [];
    core.actions = [];
    this.wake(core.wakes.next());
    void this.write();
    return answer;
  }

  private kept(step: number): Promise<void> {
    const kept = new Promise<void>((resolve, reject) => this.waiters.push({ step, resolve, reject }));
    // Who does not look at it shall not end the process.
    kept.catch(() => undefined);
    return kept;
  }

  private async write(): Promise<void> {
    if (this.isWriting) return;
    this.isWriting = true;
    // What else comes in this turn is written with it.
    await Promise.resolve();
    while (this.over === undefined && this.parts.length > 0) await this.writeSome();
    this.isWriting = false;
  }

  /** As many parts as the store takes at once: what they lead to need not wait for the others. */
  private async writeSome(): Promise<void> {
    let [count, size] = [0, 0];
    for (const { entries } of this.parts) {
      if (count > 0 && size + entries.length > ENTRIES_AT_ONCE_MAX) break;
      count++;
      size += entries.length;
    }
    const parts = this.parts.splice(0, count);
    try {
      for (const batch of batchesOf(parts.flatMap(({ entries }) => entries)))
        await this.ports.keep(batch, this.requests.splice(0));
    } catch (error) {
      this.end(error instanceof Error ? error : new Error(String(error)));
    }
    if (this.over !== undefined) return;
    this.stepsKept += parts.filter(({ isEnd }) => isEnd).length;
    for (const { actions } of parts) for (const action of actions) this.send(action);
    const isKept = this.waiters.findIndex(({ step }) => step > this.stepsKept);
    const done = this.waiters.splice(0, isKept < 0 ? this.waiters.length : isKept);
    for (const { resolve } of done) resolve();
  }

  private send(action: Action): void {
    if (action.kind !== "event") this.ports.send(action);
    else for (const listener of this.listeners) listener(action.event);
  }

  private wake(atMs: number | undefined): void {
    if (this.over !== undefined || atMs === undefined || atMs === this.wakeAt) return;
    this.timer?.cancel();
    this.wakeAt = atMs;
    const delayMs = Math.min(Math.max(0, atMs - this.core.nowMs), TIMER_MS_MAX);
    this.timer = this.ports.clock.after(delayMs, () => {
      this.wakeAt = Number.POSITIVE_INFINITY;
      void this.take({ kind: "time" });
    });
  }

  private end(reason: Error): void {
    if (this.over !== undefined) return;
    this.over = reason;
    this.timer?.cancel();
    for (const { reject } of this.waiters) reject(reason);
    this.waiters = [];
  }
}

/** In their order, each batch with one entry for each key: the newest. */
function* batchesOf(entries: readonly Kept[]): Iterable<readonly Kept[]> {
  let batch = new Map<string, Kept>();
  for (const entry of entries) {
    batch.set(keyOf(entry), entry);
    if (batch.size < ENTRIES_AT_ONCE_MAX) continue;
    yield [...batch.values()];
    batch = new Map();
  }
  if (batch.size > 0) yield [...batch.values()];
}
