// Drives the core: feeds it inputs and requests, persists the resulting entries, and then runs the actions. Core steps
// continue during a write, and their entries are batched into the next write.

import { type Deferred, deferred } from "../../../kernel/deferred.ts";
import type { Timer } from "../../../kernel/ports.ts";
import { ok, type Result } from "../../../kernel/result.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import { Outbox } from "../../runtime/outbox.ts";
import type { Now } from "../../runtime/steady-time.ts";
import type { Adopter } from "../../runtime/survivors.ts";
import type { Demand, DisruptionBudgets } from "../../sdk/scheduler/demand.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type {
  ChangeOptions,
  ChangeResult,
  DeploymentConflict,
  KillOptions,
  KillResult,
  MarathonEvent,
} from "../interfaces.ts";
import type { DesiredState, ServicesState } from "../model.ts";
import type { Action } from "./actions.ts";
import { adopt, classify } from "./adoption/adopt.ts";
import { adjustToRestore } from "./adoption/restored-entries.ts";
import { type Core, newCore, snapshotOf } from "./core.ts";
import { cancelDeployment, changeDesiredState, killInstances } from "./deployments/change.ts";
import type { Input } from "./inputs.ts";
import { clearDelay } from "./instances/backoff.ts";
import { ENTRIES_PER_WRITE_MAX, TIMER_MS_MAX } from "./limits.ts";
import { needsVolumes } from "./offers/volume-offers.ts";
import type { CorePorts, LiveState, RunningServices, StartServices } from "./ports.ts";
import { budgetsOf } from "./preemption/budgets.ts";
import { demandOf } from "./preemption/demand.ts";
import { keyOf, type StateEntry } from "./state/entries.ts";
import { load } from "./state/load.ts";
import { finishStep, handleInputs } from "./step.ts";

export const startServices: StartServices = (ports, entries) => new CoreServices(ports, entries);

class CoreServices implements RunningServices {
  readonly adopter: Adopter = {
    classify: (task) => classify(this.core, task),
    adopt: (survivors) => this.request(() => adopt(this.core, survivors)),
  };
  private readonly ports: CorePorts;
  private readonly core: Core;
  private readonly listeners = new Set<(event: MarathonEvent) => void>();
  private readonly outbox: Outbox<StateEntry, Action>;
  /** The inputs of this event-loop tick, and the promise that they share. */
  private pending: { readonly inputs: Input[]; readonly persisted: Deferred<void> } | undefined;
  private timer: Timer | undefined;
  private wakeAt = Number.POSITIVE_INFINITY;
  private cachedState: ServicesState | undefined;

  constructor(ports: CorePorts, entries: Iterable<StateEntry>) {
    this.ports = ports;
    this.outbox = new Outbox({
      persist: (groups, onBehalfOf) => this.persist(groups.flat(), [...onBehalfOf]),
      send: (actions) => {
        for (const action of actions) this.send(action);
        ports.refreshDemand?.();
      },
      batchEntriesMax: ENTRIES_PER_WRITE_MAX,
    });
    this.core = newCore(ports.random, ports);
    Object.assign(this.core, ports.clock.now());
    this.core.restore = ports.restore;
    load(this.core, adjustToRestore(this.core, entries));
    this.runStep(() => finishStep(this.core));
  }

  state(): ServicesState {
    this.cachedState ??= snapshotOf(this.core);
    return this.cachedState;
  }

  now(): Now {
    return this.ports.clock.now();
  }

  liveState(): LiveState {
    return this.core.state;
  }

  async change<ChangeError>(
    change: (desired: DesiredState, version: string) => Result<DesiredState, ChangeError>,
    options?: ChangeOptions,
  ): Promise<Result<ChangeResult, ChangeError | DeploymentConflict>> {
    let outcome: Result<DesiredState, ChangeError> | undefined;
    const changed = await this.request(() =>
      changeDesiredState(
        this.core,
        (desired, version) => {
          outcome = change(desired, version);
          return outcome.ok ? outcome.value : undefined;
        },
        options,
      ),
    );
    if (!changed.ok) return changed;
    if (changed.value !== undefined) return ok(changed.value);
    if (outcome === undefined || outcome.ok) throw new Error("an accepted change returned no result");
    return outcome;
  }

  kill(
    instanceIds: readonly string[],
    options: KillOptions = {},
  ): Promise<Result<KillResult, DeploymentConflict>> {
    return this.request(() => killInstances(this.core, instanceIds, options));
  }

  async cancelDeployment(
    id: string,
    { force }: { readonly force: boolean },
  ): Promise<Result<ChangeResult | undefined, DeploymentConflict>> {
    return ok(await this.request(() => cancelDeployment(this.core, id, force)));
  }

  resetDelay(specId: PathId): boolean {
    if (this.outbox.error !== undefined) return false;
    return this.runStep(() => {
      const wasDelayed = clearDelay(this.core, specId);
      finishStep(this.core);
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
  handle(input: Input): Promise<void> {
    if (this.outbox.error !== undefined) return Promise.reject(this.outbox.error);
    if (this.pending === undefined) {
      this.pending = { inputs: [], persisted: deferred() };
      void Promise.resolve().then(() => this.handleQueuedInputs());
    }
    this.pending.inputs.push(input);
    return this.pending.persisted.promise;
  }

  needsVolumes(): boolean {
    return needsVolumes(this.core);
  }

  demand(): readonly Demand[] {
    return demandOf(this.core);
  }

  budgets(): DisruptionBudgets {
    return budgetsOf(this.core);
  }

  stop(cause?: Error): void {
    this.timer?.cancel();
    this.outbox.close(cause);
  }

  private handleQueuedInputs(): void {
    if (this.pending === undefined) return;
    const { inputs, persisted } = this.pending;
    this.pending = undefined;
    if (this.outbox.error !== undefined) persisted.reject(this.outbox.error);
    else persisted.resolve(this.runStep(() => handleInputs(this.core, inputs)).persisted);
  }

  /** Handles queued inputs first, to preserve order. */
  private async request<Value>(decide: () => Value): Promise<Value> {
    if (this.outbox.error !== undefined) throw this.outbox.error;
    this.handleQueuedInputs();
    const { result, persisted } = this.runStep(() => {
      const value = decide();
      // A rejected request writes nothing.
      if (this.core.entries.length > 0) this.outbox.auditCurrentRequest();
      finishStep(this.core);
      return value;
    });
    await persisted;
    return result;
  }

  private runStep<Value>(step: () => Value): { readonly result: Value; readonly persisted: Promise<void> } {
    const { core } = this;
    Object.assign(core, this.ports.clock.now());
    const result = step();
    this.cachedState = undefined;
    for (const part of core.parts.splice(0)) void this.outbox.add(part);
    const persisted = this.outbox.add({ entries: core.entries, actions: core.actions });
    core.entries = [];
    core.actions = [];
    this.scheduleTimer(core.timers.next());
    return { result, persisted };
  }

  /** Every prefix of the entries is a consistent state, so each entry is a group of its own. */
  private async persist(entries: readonly StateEntry[], onBehalfOf: UserRequest[]): Promise<void> {
    for (const batch of batchesOf(entries)) {
      const groups = batch.map((entry) => [entry]);
      await this.ports.persist(groups, onBehalfOf.splice(0));
    }
  }

  private send(action: Action): void {
    if (action.kind !== "event") this.ports.send(action);
    else for (const listener of this.listeners) listener(action.event);
  }

  private scheduleTimer(atMs: number | undefined): void {
    if (this.outbox.error !== undefined || atMs === undefined || atMs === this.wakeAt) return;
    this.timer?.cancel();
    this.wakeAt = atMs;
    const delayMs = Math.min(Math.max(0, atMs - this.core.nowMs), TIMER_MS_MAX);
    this.timer = this.ports.clock.after(delayMs, () => {
      this.wakeAt = Number.POSITIVE_INFINITY;
      this.handle({ kind: "time" }).catch(() => undefined);
    });
  }
}

/** Splits entries into ordered batches. Within a batch, the newest entry for a key wins. */
function* batchesOf(entries: readonly StateEntry[]): Iterable<readonly StateEntry[]> {
  let batch = new Map<string, StateEntry>();
  for (const entry of entries) {
    batch.set(keyOf(entry), entry);
    if (batch.size < ENTRIES_PER_WRITE_MAX) continue;
    yield [...batch.values()];
    batch = new Map();
  }
  if (batch.size > 0) yield [...batch.values()];
}
