// Runs the core of one Kubernetes cluster for one leadership term.

import type { Timer } from "../../../kernel/ports.ts";
import type { SchedulerAction } from "../../runtime/core.ts";
import { Outbox } from "../../runtime/outbox.ts";
import type { Demand } from "../../sdk/scheduler/demand.ts";
import type { ClusterSpec } from "../model.ts";
import { demandOf } from "./demand.ts";
import { addExecutor, EXECUTOR_KEY_PREFIX } from "./executors.ts";
import { NODE_UNREACHABLE_MS } from "./limits.ts";
import type { CorePorts, Entry, Input, State, Step } from "./model.ts";
import { FRAMEWORK_KEY, nextTimerAt, runStep } from "./step.ts";

type Stored = readonly { readonly key: string; readonly value: string }[];

export class KubernetesCore {
  /** Only the core may change it. */
  readonly state: State;
  readonly #ports: CorePorts;
  readonly #outbox: Outbox<Entry, () => void>;
  #timer: { readonly at: number; readonly timer: Timer } | undefined;

  /** @param stored may include keys that are not the core's */
  constructor(spec: ClusterSpec, stored: Stored, ports: CorePorts) {
    this.state = restore(spec, stored, ports);
    this.#ports = ports;
    this.#outbox = new Outbox({
      persist: (groups) => ports.persist(groups),
      send: (effects) => {
        for (const effect of effects) effect();
      },
    });
  }

  /** Resolves when the resulting changes are persisted. Rejects after `stop`. */
  handle(input: Input): Promise<void> {
    if (this.#outbox.error !== undefined) return Promise.reject(this.#outbox.error);
    const ports = this.#ports;
    const times = { now: ports.clock.monotonicMs(), wallMs: ports.clock.wallMs() };
    const step: Step = { state: this.state, ports, ...times, entries: [], calls: [], actions: [] };
    runStep(step, input);
    this.#setTimer(step.now);
    ports.refreshDemand?.();
    const actions = [
      ...step.calls.map((call: SchedulerAction) => () => ports.send(call)),
      ...step.actions.map((action) => () => ports.act(action)),
    ];
    return this.#outbox.add({ entries: step.entries, actions });
  }

  demand(): readonly Demand[] {
    return demandOf({ state: this.state, ports: this.#ports, now: this.#ports.clock.monotonicMs() });
  }

  stop(cause?: Error): void {
    this.#timer?.timer.cancel();
    this.#outbox.close(cause);
  }

  #setTimer(now: number): void {
    const at = nextTimerAt(this.state);
    if (this.#timer !== undefined && this.#timer.at <= at) return;
    this.#timer?.timer.cancel();
    const timer = this.#ports.clock.after(Math.max(1, Math.ceil(at - now)), () => {
      this.#timer = undefined;
      // A failed write ends the term.
      this.handle({ kind: "timer" }).catch(() => undefined);
    });
    this.#timer = { at, timer };
  }
}

function restore(spec: ClusterSpec, stored: Stored, ports: CorePorts): State {
  const now = ports.clock.monotonicMs();
  const never = Number.NEGATIVE_INFINITY;
  const state: State = {
    ...{ spec, frameworkId: undefined, isSubscribed: false, isSuppressed: true, needsRevive: false },
    ...{
      revivedAt: never,
      acceptedAt: never,
      tickAt: now,
      // The core learns of a node that the backup lacks only when its agent returns.
      keepsOrphansUntil: ports.restore?.isNew ? now + NODE_UNREACHABLE_MS : now,
      replicaWantedSince: undefined,
      replicaEndedAt: now,
    },
    ...{ executors: new Map(), failures: new Map(), terminating: new Map(), maintenance: new Map() },
    ...{ offers: new Map(), listed: new Set(), nodeObjects: new Map(), removedAt: new Map() },
    ...{ pods: new Map(), pending: new Map(), latestTasks: new Map(), podTasks: new Map() },
    ...{ filters: [], binds: [] },
  };
  for (const { key, value } of stored) {
    if (key === FRAMEWORK_KEY) state.frameworkId = JSON.parse(value);
    else if (key.startsWith(EXECUTOR_KEY_PREFIX)) addExecutor(state, JSON.parse(value), now);
  }
  return state;
}
