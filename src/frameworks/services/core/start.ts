// Drives the core: feeds it inputs and requests, persists the resulting entries, and then runs the actions. Core steps
// continue during a write, and their entries are batched into the next write.

import { type Deferred, deferred } from "../../../kernel/deferred.ts";
import type { Timer } from "../../../kernel/ports.ts";
import { ok, type Result } from "../../../kernel/result.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import { Outbox } from "../../runtime/outbox.ts";
import type { PathId } from "../definitions/types.ts";
import type { ServicesState, Wanted } from "../model.ts";
import type { Changed, ChangeOptions, Killed, KillOptions, Locked, MarathonEvent } from "../parts.ts";
import type { Action } from "./actions.ts";
import { forgetDelay } from "./backoff.ts";
import { cancelDeployment, changeWanted, killInstances } from "./change.ts";
import { type Core, newCore, snapshotOf } from "./core.ts";
import type { Input } from "./inputs.ts";
import { type Kept, keyOf } from "./kept.ts";
import { ENTRIES_AT_ONCE_MAX, TIMER_MS_MAX } from "./limits.ts";
import { load } from "./load.ts";
import type { CorePorts, RunningServices, StartServices } from "./ports.ts";
import { settle, take } from "./step.ts";

export const startServices: StartServices = (ports, entries) => new CoreServices(ports, entries);

class CoreServices implements RunningServices {
  private readonly ports: CorePorts;
  private readonly core: Core;
  private readonly listeners = new Set<(event: MarathonEvent) => void>();
  private readonly outbox: Outbox<Kept, Action>;
  /** The inputs of this event-loop tick, and the promise that they share. */
  private pending: { readonly inputs: Input[]; readonly persisted: Deferred<void> } | undefined;
  private timer: Timer | undefined;
  private wakeAt = Number.POSITIVE_INFINITY;
  private shown: ServicesState | undefined;

  constructor(ports: CorePorts, entries: Iterable<Kept>) {
    this.ports = ports;
    this.outbox = new Outbox({
      persist: (groups, onBehalfOf) => this.persist(groups.flat(), [...onBehalfOf]),
      send: (actions) => {
        for (const action of actions) this.send(action);
      },
      batchEntriesMax: ENTRIES_AT_ONCE_MAX,
    });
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
    if (this.outbox.error !== undefined) return false;
    return this.finish(() => {
      const wasDelayed = forgetDelay(this.core, specId);
      settle(this.core);
      return wasDelayed;
    }).result;
  }

  onBehalfOf<Value>(request: UserRequest, act: () => Value): Value {
    return this.outbox.onBehalfOf(request, act);
  }

  listen(listener: (event: MarathonEvent) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** Inputs that arrive in the same event-loop tick are handled in one core step. */
  take(input: Input): Promise<void> {
    if (this.outbox.error !== undefined) return Promise.reject(this.outbox.error);
    if (this.pending === undefined) {
      this.pending = { inputs: [], persisted: deferred() };
      void Promise.resolve().then(() => this.takeAll());
    }
    this.pending.inputs.push(input);
    return this.pending.persisted.promise;
  }

  stop(cause?: Error): void {
    this.timer?.cancel();
    this.outbox.close(cause);
  }

  private takeAll(): void {
    if (this.pending === undefined) return;
    const { inputs, persisted } = this.pending;
    this.pending = undefined;
    if (this.outbox.error !== undefined) persisted.reject(this.outbox.error);
    else persisted.resolve(this.finish(() => take(this.core, inputs)).persisted);
  }

  /** Handles queued inputs first, to preserve order. */
  private async request<Answer>(decide: () => Answer): Promise<Answer> {
    if (this.outbox.error !== undefined) throw this.outbox.error;
    this.takeAll();
    const { result, persisted } = this.finish(() => {
      const decided = decide();
      // A rejected request writes nothing.
      if (this.core.entries.length > 0) this.outbox.auditCurrentRequest();
      settle(this.core);
      return decided;
    });
    await persisted;
    return result;
  }

  private finish<Value>(step: () => Value): { readonly result: Value; readonly persisted: Promise<void> } {
    const { core } = this;
    core.nowMs = this.ports.clock.wallMs();
    const result = step();
    this.shown = undefined;
    for (const part of core.parts.splice(0)) void this.outbox.add(part);
    const persisted = this.outbox.add({ entries: core.entries, actions: core.actions });
    core.entries = [];
    core.actions = [];
    this.wake(core.wakes.next());
    return { result, persisted };
  }

  /** Every prefix of the entries is a consistent state, so each entry is a group of its own. */
  private async persist(entries: readonly Kept[], onBehalfOf: UserRequest[]): Promise<void> {
    for (const batch of batchesOf(entries)) {
      const groups = batch.map((entry) => [entry]);
      await this.ports.persist(groups, onBehalfOf.splice(0));
    }
  }

  private send(action: Action): void {
    if (action.kind !== "event") this.ports.send(action);
    else for (const listener of this.listeners) listener(action.event);
  }

  private wake(atMs: number | undefined): void {
    if (this.outbox.error !== undefined || atMs === undefined || atMs === this.wakeAt) return;
    this.timer?.cancel();
    this.wakeAt = atMs;
    const delayMs = Math.min(Math.max(0, atMs - this.core.nowMs), TIMER_MS_MAX);
    this.timer = this.ports.clock.after(delayMs, () => {
      this.wakeAt = Number.POSITIVE_INFINITY;
      this.take({ kind: "time" }).catch(() => undefined);
    });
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
