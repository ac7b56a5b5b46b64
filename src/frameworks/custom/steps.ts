// The steps of a user's framework. Inputs only record what happened; every step ends with a decision for each workload
// that has changed.
import { minOf, pushAll } from "../../kernel/lists.ts";
import type { SchedulerAction, SchedulerInput } from "../runtime/core.ts";
import type { StepOutput } from "../runtime/outbox.ts";
import type { Namespaces } from "../shared/definitions/namespaces.ts";
import { decide } from "./decisions.ts";
import { type FrameworkState, roleOf, type Step, type StoredEntry } from "./model.ts";
import { handleOffers, settleOffers } from "./offers.ts";
import { plansOf } from "./slots.ts";
import { markChanged, save } from "./store.ts";
import { handleStatus, liveTasks, repeatKills } from "./tasks.ts";

export type Input = SchedulerInput | { readonly kind: "namespaces"; readonly namespaces: Namespaces };

export function handleInput(step: Step, input: Input): void {
  const { state } = step;
  if (input.kind === "subscribed") onSubscribed(step, input.frameworkId);
  else if (input.kind === "disconnected") onDisconnected(state);
  else if (input.kind === "offers") handleOffers(step, input.offers, input.volumes);
  else if (input.kind === "rescinded") state.offers.delete(input.offerId);
  else if (input.kind === "status") handleStatus(step, input.status);
  else if (input.kind === "namespaces") {
    state.namespaces = input.namespaces;
    state.offerControl.onNamespaces(input.namespaces.policies);
  }
}

function onSubscribed(step: Step, frameworkId: string): void {
  const { state } = step;
  if (state.frameworkId !== frameworkId) save(step, { kind: "framework", value: frameworkId });
  state.frameworkId = frameworkId;
  state.offers.clear();
  state.offerControl.onSubscribed();
  state.reconciler.onSubscribed();
  for (const path of state.workloads.keys()) markChanged(step, path);
}

function onDisconnected({ offers, offerControl, reconciler }: FrameworkState): void {
  offers.clear();
  offerControl.onDisconnected();
  reconciler.onDisconnected();
}

export function onTimer(step: Step): void {
  repeatKills(step);
  for (const [path, atMs] of step.state.alarms) {
    if (atMs > step.nowMs) continue;
    markChanged(step, path);
    // The core may now accept offers that it has declined.
    if (step.state.demands.has(path)) step.state.offerControl.requestAgain(roleOf(step.state, path));
  }
}

/** The entries of each workload are one atomic write. */
export function finishStep(step: Step): readonly StepOutput<StoredEntry, SchedulerAction>[] {
  const { state, changed, actions } = step;
  const plans = changed.size === 0 ? [] : plansOf([...state.offers.values()]);
  for (const path of changed.keys()) {
    const workload = state.workloads.get(path);
    if (workload !== undefined) decide(step, workload, plans);
  }
  settleOffers(step, plans);
  pushAll(
    actions,
    state.reconciler.flush(() => liveTasks(state), step.nowMs),
  );
  const writes = [...changed.values()].map((entries) => ({ entries: [...entries.values()], actions: [] }));
  return [...writes, { entries: [], actions }];
}

export function nextWakeMs(state: FrameworkState): number {
  const { alarms, kills, offers, releaseAtMs, offerControl, reconciler } = state;
  const never = Number.POSITIVE_INFINITY;
  const [kill] = kills.values();
  const release = offers.size > 0 ? releaseAtMs : never;
  return Math.min(
    minOf(alarms.values()),
    kill?.dueMs ?? never,
    release,
    offerControl.dueAt,
    reconciler.dueAt,
  );
}
