// The process of a framework in the quick cluster: a real core with the SDK's reports of demand, a store in memory, and
// an ordered connection with latency. It can crash, and then recovers from its store.

import { frameworkSpec } from "../../../src/api/convert/frameworks.ts";
import { toCommand } from "../../../src/api/scheduler/commands.ts";
import { schedulerEvent } from "../../../src/api/scheduler/events.ts";
import { requestCommand } from "../../../src/api/scheduler/request.ts";
import type { SchedulerCall, SchedulerCallRequest } from "../../../src/contract/types.ts";
import type {
  RunningCore,
  RuntimePorts,
  SchedulerAction,
  SchedulerInput,
} from "../../../src/frameworks/runtime/core.ts";
import { steadyClock } from "../../../src/frameworks/runtime/steady-time.ts";
import { DemandReporter } from "../../../src/frameworks/sdk/scheduler/demand-reporter.ts";
import { killRestartField } from "../../../src/frameworks/sdk/scheduler/restarts.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { asId, type FrameworkId, type StreamId } from "../../../src/kernel/ids.ts";
import type { Clock, Random } from "../../../src/kernel/ports.ts";
import type { FrameworkEvent } from "../../../src/state/effects.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { QuickCluster } from "./cluster.ts";

const RECONNECT_MS = 500;
/** The cores and the SDK repeat calls at this or longer intervals, in case they were lost. */
const REPEAT_MS_MIN = 10_000;

export interface SchedulerOptions {
  readonly roles: readonly string[];
  readonly random: Random;
  /** Of each message, and of each write to the store. */
  readonly latencyMs: number;
  /** Delays the timers that repeat calls by this factor. Only for runs that lose no call and retry no task. */
  readonly repeatFactor?: number;
}

export interface CoreKind<Entry, Core extends RunningCore> {
  readonly name: string;
  keyOf(entry: Entry): string;
  start(ports: RuntimePorts<Entry>, entries: readonly Entry[]): Core;
}

export class QuickScheduler<Entry, Core extends RunningCore> {
  /** Undefined while the process is down. */
  core: Core | undefined;
  readonly #cluster: QuickCluster;
  readonly #kind: CoreKind<Entry, Core>;
  readonly #options: SchedulerOptions;
  readonly #store = new Map<string, Entry>();
  #life: Incarnation = { name: "process", alive: false };
  /** Messages in flight end with the connection. */
  #connection: { readonly life: Incarnation; readonly streamId: StreamId } | undefined;
  #reporter: DemandReporter | undefined;
  #frameworkId: FrameworkId | null = null;
  #streams = 0;

  constructor(cluster: QuickCluster, kind: CoreKind<Entry, Core>, options: SchedulerOptions) {
    this.#cluster = cluster;
    this.#kind = kind;
    this.#options = options;
    cluster.listeners.push({
      onEffect: (effect) => {
        if (effect.to === "framework" && effect.frameworkId === this.#frameworkId)
          this.#transmit(() => this.#receive(effect.event));
      },
      onFailover: () => {
        this.#disconnect();
        this.#handle({ kind: "disconnected" });
        cluster.clockOf(this.#life).after(RECONNECT_MS, () => this.#subscribe());
      },
    });
    this.#start();
  }

  crash(downMs: number): void {
    if (this.core === undefined) return;
    const [frameworkId, streamId] = [this.#frameworkId, this.#connection?.streamId];
    this.#disconnect();
    this.#life.alive = false;
    this.core = undefined;
    if (frameworkId !== null && streamId !== undefined)
      this.#cluster.submit({ kind: "disconnect-framework", frameworkId, streamId });
    this.#cluster.clock.after(downMs, () => this.#start());
  }

  #start(): void {
    const { random, latencyMs, repeatFactor = 1, roles } = this.#options;
    this.#life = { name: this.#kind.name, alive: true };
    const own = this.#cluster.clockOf(this.#life);
    const clock: Clock = {
      ...own,
      after: (ms, action) => own.after(ms < REPEAT_MS_MIN ? ms : ms * repeatFactor, action),
    };
    const reporter = new DemandReporter({
      clock,
      roles: () => roles,
      volumes: () => Promise.reject(new Error("the cluster has no volumes")),
      gather: async () => false,
      inOrder: (work) => work(),
      send: async (request) => this.#transmit(() => this.#request(request)),
      onError: (error) => void Promise.reject(error),
    });
    const persist: RuntimePorts<Entry>["persist"] = (groups) =>
      new Promise((resolve) => {
        for (const entry of groups.flat()) this.#store.set(this.#kind.keyOf(entry), entry);
        own.after(latencyMs, resolve);
      });
    const core = this.#kind.start(
      {
        clock: steadyClock(clock),
        random,
        persist,
        send: (action) => this.#send(action),
        refreshDemand: () => reporter.refresh(),
      },
      [...this.#store.values()],
    );
    reporter.setDemand(() => core.demand?.() ?? []);
    reporter.setBudgets(() => core.budgets?.() ?? { budgets: [] });
    [this.core, this.#reporter] = [core, reporter];
    this.#subscribe();
  }

  #subscribe(): void {
    if (this.#connection !== undefined) return;
    const { name } = this.#kind;
    const { roles } = this.#options;
    const capabilities = [{ type: "MULTI_ROLE" }, { type: "PARTITION_AWARE" }] as const;
    const spec = frameworkSpec({ name, user: "root", roles, capabilities, failover_timeout: 1e6 });
    const streamId = asId<StreamId>(`${name}-${++this.#streams}`);
    const frameworkId = this.#frameworkId;
    const decision = this.#cluster.submit({
      kind: "subscribe",
      frameworkId,
      spec,
      suppressedRoles: spec.roles,
      streamId,
    });
    assert(decision.kind === "accepted" && decision.reply?.kind === "subscribed", "a subscription failed");
    this.#frameworkId = decision.reply.frameworkId;
    this.#connection = { life: { name, alive: true }, streamId };
    this.#handle({ kind: "subscribed", frameworkId: this.#frameworkId });
    this.#reporter?.onSubscribed();
  }

  #disconnect(): void {
    if (this.#connection !== undefined) this.#connection.life.alive = false;
    this.#connection = undefined;
    this.#reporter?.onDisconnected();
  }

  #transmit(deliver: () => void): void {
    if (this.#connection !== undefined)
      this.#cluster.loop.schedule(this.#options.latencyMs * 1_000, this.#connection.life, deliver);
  }

  #handle(input: SchedulerInput): void {
    void this.core?.handle(input);
  }

  #receive(event: FrameworkEvent): void {
    if (event.kind === "subscribed") return;
    const { offers, update, rescind } = schedulerEvent(event, false);
    if (offers !== undefined) this.#handle({ kind: "offers", offers: offers.offers ?? [] });
    else if (update !== undefined) this.#handle({ kind: "status", status: update.status });
    else if (rescind !== undefined) this.#handle({ kind: "rescinded", offerId: rescind.offer_id.value });
  }

  #send(action: SchedulerAction): void {
    const call = callOf(action);
    if (call === null) return;
    if (action.kind === "accept") this.#reporter?.onAccept();
    this.#transmit(() => {
      const command = this.#frameworkId && toCommand(call, this.#frameworkId, this.#cluster.state);
      if (command) this.#cluster.submit(command);
    });
  }

  #request(request: SchedulerCallRequest): void {
    const { state } = this.#cluster;
    const framework = this.#frameworkId && state.frameworks.get(this.#frameworkId);
    const command = framework && requestCommand(request, framework, state);
    assert(command?.ok === true, "a REQUEST is invalid", { command });
    this.#cluster.submit(command.value);
  }
}

/** The roles are fixed, and the cores have no executors. */
function callOf(action: SchedulerAction): SchedulerCall | null {
  if (action.kind === "revive") return { type: "REVIVE", revive: { roles: action.roles } };
  if (action.kind === "suppress") return { type: "SUPPRESS", suppress: { roles: action.roles } };
  if (action.kind === "kill")
    return {
      type: "KILL",
      kill: { task_id: { value: action.taskId }, ...killRestartField(action.restart, action.restartOn) },
    };
  if (action.kind === "reconcile")
    return {
      type: "RECONCILE",
      reconcile: { tasks: action.tasks.map(({ taskId }) => ({ task_id: { value: taskId } })) },
    };
  if (action.kind !== "accept" && action.kind !== "decline") return null;
  const common = {
    offer_ids: action.offerIds.map((value) => ({ value })),
    filters: { refuse_seconds: action.refuseSeconds },
  };
  return action.kind === "accept"
    ? { type: "ACCEPT", accept: { ...common, operations: action.operations } }
    : { type: "DECLINE", decline: common };
}
