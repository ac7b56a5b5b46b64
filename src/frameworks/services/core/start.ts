// Drives the core: feeds it inputs and requests, persists the resulting entries, and then runs the actions. Core steps
// continue during a write, and their entries are batched into the next write.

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
  /** True for the last part of a core step. */
  readonly isEnd: boolean;
}

/** A promise that settles when a core step is persisted. */
interface Waiter {
  /** Sequence number of the core step. */
  readonly step: number;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

class CoreServices implements RunningServices {
  private readonly ports: CorePorts;
  private readonly core: Core;
  private readonly listeners = new Set<(event: MarathonEvent) => void>();
  private inputs: Input[] = [];
  /** Output that is not persisted yet, oldest first. */
  private parts: Part[] = [];
  /** Number of core steps executed, and number persisted. */
  private stepsMade = 0;
  private stepsKept = 0;
  private waiters: Waiter[] = [];
  /** Set during `onBehalfOf`. */
  private requested: UserRequest | undefined;
  /** Requests that were applied but are not persisted yet. */
  private readonly requests: UserRequest[] = [];
  private isWriting = false;
  /** Set once the core has stopped. */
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
    if (refused === undefined || refused.ok) throw new Error("an accepted change returned no result");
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

  /** Inputs that arrive in the same event-loop tick are handled in one core step. */
  take(input: Input): Promise<void> {
    if (this.over !== undefined) return Promise.reject(this.over);
    this.inputs.push(input);
    if (this.inputs.length === 1) void Promise.resolve().then(() => this.takeAll());
    return this.kept(this.stepsMade + 1);
  }

  stop(): void {
    this.end(new Error("this services process is no longer the leader"));
  }

  private takeAll(): void {
    if (this.over !== undefined || this.inputs.length === 0) return;
    const { inputs } = this;
    this.inputs = [];
    this.finish(() => take(this.core, inputs));
  }

  /** Handles queued inputs first, to preserve order. */
  private async request<Answer>(decide: () => Answer): Promise<Answer> {
    if (this.over !== undefined) throw this.over;
    this.takeAll();
    const answer = this.finish(() => {
      const decided = decide();
      // A rejected request writes nothing.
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
    // Avoids an unhandled rejection if the promise is ignored.
    kept.catch(() => undefined);
    return kept;
  }

  private async write(): Promise<void> {
    if (this.isWriting) return;
    this.isWriting = true;
    // Batches the other steps of this tick into the same write.
    await Promise.resolve();
    while (this.over === undefined && this.parts.length > 0) await this.writeSome();
    this.isWriting = false;
  }

  /** Writes as many parts as fit in one transaction, so that their actions do not wait for later parts. */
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

/** Splits entries into ordered batches. Within a batch, the newest entry for a key wins. */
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
