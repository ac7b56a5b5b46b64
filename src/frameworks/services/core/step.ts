// One core step: applies inputs to the state, converges, and leaves its output in `entries` and `actions`.
import { assertNever } from "../../../kernel/assert.ts";
import { cancelDeployment } from "./change.ts";
import { type Core, keep, snapshotOf } from "./core.ts";
import { forgetDemand, settleDemand, wantOffers } from "./demand.ts";
import { rollbackAt } from "./deployments.ts";
import { takeHealth, takeReadiness } from "./health.ts";
import type { Input } from "./inputs.ts";
import { letAgentsGo, noteStaying, recallLeaving, takeInverseOffers } from "./leaving.ts";
import { takeOffers } from "./offers.ts";
import { ask, reconcileAll } from "./reconcile.ts";
import { takeStatus } from "./statuses.ts";
import { instanceIdOf } from "./tasks.ts";
import { tendAll } from "./tend.ts";
import { whyUnfinished } from "./why.ts";

/**
 * Handles a batch of inputs. Converges between two updates of the same instance, so that a short-lived state still
 * takes effect.
 */
export function take(core: Core, inputs: readonly Input[]): void {
  const heard = new Set<string | undefined>();
  for (const input of inputs) {
    if (input.kind === "status") {
      const id = instanceIdOf(input.status.task_id.value);
      if (heard.has(id)) {
        tendAll(core);
        heard.clear();
      }
      heard.add(id);
    }
    takeOne(core, input);
  }
  settle(core);
}

/** Runs after every input batch and user request. */
export function settle(core: Core): void {
  tendAll(core);
  ask(core);
  letAgentsGo(core);
  settleDemand(core);
}

function takeOne(core: Core, input: Input): void {
  switch (input.kind) {
    case "subscribed":
      core.homeRegion = input.homeRegion;
      onSubscribed(core, input.frameworkId);
      break;
    case "disconnected":
      core.isSubscribed = false;
      break;
    case "offers":
      noteStaying(core, input.offers);
      // Converge first, because earlier inputs may have changed the launch queue.
      tendAll(core);
      takeOffers(core, input.offers);
      break;
    case "rescinded":
      for (const ids of core.leaving.values()) ids.delete(input.offerId);
      break;
    case "inverse-offers":
      takeInverseOffers(core, input.offers);
      break;
    case "status":
      takeStatus(core, input.status);
      break;
    case "health":
      takeHealth(core, input);
      break;
    case "readiness":
      takeReadiness(core, input);
      break;
    case "time":
      onTime(core);
      break;
    default:
      assertNever(input);
  }
}

function onSubscribed(core: Core, frameworkId: string): void {
  core.isSubscribed = true;
  if (core.book.frameworkId !== frameworkId) {
    core.book.frameworkId = frameworkId;
    keep(core, { kind: "framework", value: frameworkId });
  }
  recallLeaving(core);
  // Makes pending kills be sent again.
  core.askedAt.clear();
  for (const specId of core.book.instancesOf.keys()) core.untended.add(specId);
  forgetDemand(core);
  reconcileAll(core);
}

function onTime(core: Core): void {
  for (const due of core.wakes.take(core.nowMs)) {
    if (due === undefined) continue;
    const deployment = core.book.deployments.get(due);
    if (deployment === undefined) {
      core.untended.add(due);
      const spec = core.book.specs.get(due);
      if (spec !== undefined) wantOffers(core, spec);
    } else if ((rollbackAt(deployment) ?? Number.POSITIVE_INFINITY) <= core.nowMs) {
      const reasons = whyUnfinished(snapshotOf(core), deployment);
      const reason = `The deployment timed out and is being rolled back. ${reasons.join(". ")}`;
      cancelDeployment(core, due, false, reason);
    }
  }
  if (core.isSubscribed && core.nowMs >= core.reconcileAt) reconcileAll(core);
  else if (core.isSubscribed) core.wakes.add(core.reconcileAt);
}
