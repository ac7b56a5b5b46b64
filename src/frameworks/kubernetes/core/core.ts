// Puts the core of one Kubernetes cluster on the step driver.

import { type Skip, skipAt } from "../../../kernel/declarations/skips.ts";
import { StepDriver } from "../../runtime/driver.ts";
import { OfferControl } from "../../runtime/offer-control.ts";
import { Reconciler } from "../../runtime/reconciler.ts";
import { decodeRecord } from "../../runtime/records/codec.ts";
import type { Demand, DisruptionBudgets } from "../../sdk/pure.ts";
import type { ClusterSpec } from "../model.ts";
import { CORE_RECORDS } from "../records/executors.ts";
import { budgetsOf, demandOf } from "./demand.ts";
import { addExecutor, EXECUTOR_KEY_PREFIX } from "./executors.ts";
import { checkInvariants } from "./invariants.ts";
import { NODE_UNREACHABLE_MS, REPEAT_MS, REVIVE_INTERVAL_MS_MIN, REVIVE_REPEAT_MS } from "./limits.ts";
import { nameOfPod } from "./lookups.ts";
import type { CorePorts, Entry, Input, State, Step } from "./model.ts";
import { FRAMEWORK_KEY, nextTimerAt, runStep } from "./step.ts";
import type { PendingPods } from "./summary.ts";
import { pendingPodsOf } from "./waiting/reasons.ts";

type Stored = readonly { readonly key: string; readonly value: string }[];

export class KubernetesCore {
  /** Only the core may change it. */
  readonly state: State;
  readonly #ports: CorePorts;
  readonly #driver: StepDriver<Step, Input, Entry, () => void>;

  /** @param stored may include keys that are not the core's */
  constructor(spec: ClusterSpec, stored: Stored, ports: CorePorts) {
    const state = restore(spec, stored, ports);
    this.state = state;
    this.#ports = ports;
    this.#driver = new StepDriver<Step, Input, Entry, () => void>(
      {
        begin: ({ wallMs }, guard) => {
          const now = ports.clock.monotonicMs();
          return { state, ports, now, wallMs, guard, entries: [], calls: [], actions: [] };
        },
        handle: runStep,
        onTimer: (step) => runStep(step, { kind: "timer" }),
        finish: ({ entries, calls, actions }) => {
          const sends = calls.map((call) => () => ports.send(call));
          return [{ entries, actions: [...sends, ...actions.map((action) => () => ports.act(action))] }];
        },
        wakeInMs() {
          const now = ports.clock.monotonicMs();
          return Math.max(1, Math.ceil(nextTimerAt(state, now) - now));
        },
        perform(effects) {
          for (const effect of effects) effect();
        },
        check: () => checkInvariants(state),
        nameOf: nameOfInput,
      },
      ports,
    );
  }

  /** Resolves when the resulting changes are persisted. Rejects after `stop`. */
  handle(input: Input): Promise<void> {
    return this.#driver.handle(input);
  }

  demand(): readonly Demand[] {
    return demandOf({ state: this.state, ports: this.#ports, now: this.#ports.clock.monotonicMs() });
  }

  budgets(): DisruptionBudgets {
    return budgetsOf({ state: this.state, ports: this.#ports, now: this.#ports.clock.monotonicMs() });
  }

  pendingPods(): PendingPods {
    return pendingPodsOf({ state: this.state, ports: this.#ports, now: this.#ports.clock.monotonicMs() });
  }

  /** The decisions not to act that hold now. */
  skips(): readonly Skip[] {
    return [...this.state.skipped].map(([reason, host]) => skipAt(this.#ports.clock.wallMs(), reason, host));
  }

  stop(cause?: Error): void {
    this.#driver.stop(cause);
  }
}

function nameOfInput(input: Input): string | undefined {
  if (input.kind === "node" || input.kind === "node-deleted") return `node ${input.node.metadata.name}`;
  return "pod" in input ? nameOfPod(input.pod) : undefined;
}

function restore(spec: ClusterSpec, stored: Stored, ports: CorePorts): State {
  const now = ports.clock.monotonicMs();
  const never = Number.NEGATIVE_INFINITY;
  const state: State = {
    spec,
    frameworkId: undefined,
    isSubscribed: false,
    offerControl: new OfferControl([spec.role], {
      repeatMs: REVIVE_REPEAT_MS,
      intervalMsMin: REVIVE_INTERVAL_MS_MIN,
      resumesAtOnce: true,
    }),
    reconciler: new Reconciler(REPEAT_MS),
    acceptedAt: never,
    tickAt: now,
    // The core learns of a node that the backup lacks only when its agent returns.
    keepsOrphansUntil: ports.restore?.isNew ? now + NODE_UNREACHABLE_MS : now,
    replicaWantedSince: undefined,
    replicaEndedAt: now,
    nodeEndedAt: now,
    executors: new Map(),
    failures: new Map(),
    skipped: new Map(),
    terminating: new Map(),
    maintenance: new Map(),
    offers: new Map(),
    listed: new Set(),
    nodeObjects: new Map(),
    daemonSets: new Map(),
    daemonRoom: new Map(),
    requestedAt: new Map(),
    pods: new Map(),
    deletedPods: new Map(),
    pending: new Map(),
    latestTasks: new Map(),
    podTasks: new Map(),
    filters: [],
    filteredAt: never,
    binds: [],
  };
  for (const { key, value } of stored) {
    if (key === FRAMEWORK_KEY) state.frameworkId = decodeRecord(CORE_RECORDS.framework, { key, value });
    else if (key.startsWith(EXECUTOR_KEY_PREFIX))
      addExecutor(state, decodeRecord(CORE_RECORDS.executor, { key, value }), now);
  }
  return state;
}
