// One core step: applies inputs to the state, converges, and returns its entries and actions.

import type { TaskStatus } from "../../../contract/types.ts";
import { assertNever } from "../../../kernel/assert.ts";
import { wakeApplications } from "./applications/commit.ts";
import { APPLICATIONS_TIMER } from "./applications/progress.ts";
import { forgetFormerApplications } from "./applications/records.ts";
import { type Core, endPart, persist, requestOffers, type StepOutput, snapshotOf } from "./core.ts";
import { cancelDeployment } from "./deployments/change.ts";
import { rollbackAt } from "./deployments/deployments.ts";
import type { Input } from "./inputs.ts";
import { convergeAll, resumeRepairs } from "./instances/converge.ts";
import { updateAgentAddress, writeDueStarts } from "./instances/instances.ts";
import {
  detectReturnedAgents,
  handleInverseOffers,
  handleRescindedInverseOffer,
  releaseVacatedAgents,
  restoreLeavingAgents,
} from "./instances/leaving-agents.ts";
import { setNamespaces } from "./instances/queue-room.ts";
import { handleVerdict } from "./instances/replacement-checks.ts";
import { handleOffers } from "./offers/offers.ts";
import { reviveOrSuppress } from "./offers/revive.ts";
import { handlePreemptionNotice, handleRescindedNotice } from "./preemption/notice.ts";
import { forgetDeletedNamespaces } from "./state/deleted-namespaces.ts";
import { confineRoles } from "./state/namespace-roles.ts";
import { pinStoredVersions } from "./state/secret-versions.ts";
import { pruneFormerSpecs } from "./state/versions.ts";
import { instanceIdOf } from "./tasks/find-task.ts";
import { handleHealthResult, handleReadinessResult } from "./tasks/health.ts";
import { flushReconciliation } from "./tasks/reconcile.ts";
import { handleStatusUpdate } from "./tasks/status-updates.ts";

/** Removed from the reason for a rollback, after which no further attempt follows. */
const NEXT_ATTEMPT = /; next attempt at \S+/;

/** Runs after every input batch and user request. */
export function finishStep(core: Core): readonly StepOutput[] {
  core.updatedInstances.clear();
  convergeAll(core, () => core.isPaced);
  core.isPaced = false;
  writeDueStarts(core);
  flushReconciliation(core);
  releaseVacatedAgents(core);
  reviveOrSuppress(core);
  endPart(core);
  return core.parts.splice(0);
}

export function handleInput(core: Core, input: Input): void {
  core.isPaced = true;
  switch (input.kind) {
    case "subscribed":
      core.homeRegion = input.homeRegion;
      onSubscribed(core, input.frameworkId);
      break;
    case "disconnected":
      core.isSubscribed = false;
      core.notices.clear();
      core.reconciler.onDisconnected();
      break;
    case "offers":
      detectReturnedAgents(core, input.offers);
      // Converge first, because earlier inputs may have changed the launch queue.
      convergeAll(core, (specId) => !core.launchQueue.has(specId) && !core.everyAgentSpecs.has(specId));
      handleOffers(core, input.offers, input.volumes);
      break;
    case "rescinded":
      handleRescindedInverseOffer(core, input.offerId);
      handleRescindedNotice(core, input.offerId);
      break;
    case "inverse-offers":
      handleInverseOffers(core, input.offers);
      break;
    case "preemption":
      handlePreemptionNotice(core, input.notice);
      break;
    case "status":
      onStatus(core, input.status);
      break;
    case "health":
      handleHealthResult(core, input);
      break;
    case "readiness":
      handleReadinessResult(core, input);
      break;
    case "namespaces":
      forgetFormerApplications(core, input.namespaces);
      forgetDeletedNamespaces(core, input.namespaces);
      setNamespaces(core, input.namespaces);
      core.offerControl.onNamespaces(input.namespaces.policies);
      pruneFormerSpecs(core, input.namespaces);
      confineRoles(core, input.namespaces);
      break;
    case "secrets":
      pinStoredVersions(core);
      break;
    case "agent-addresses":
      for (const [agentId, address] of input.addresses) updateAgentAddress(core, agentId, address);
      break;
    case "agents":
      core.agents.replace(input.agents, core.nowMs);
      break;
    case "verdict":
      handleVerdict(core, input.specId, input.key, input.verdict);
      break;
    case "repairs-persisted":
      resumeRepairs(core);
      break;
    case "time":
      onTime(core);
      break;
    default:
      assertNever(input);
  }
}

/** Converges between two updates of the same instance, so that a short-lived state still takes effect. */
function onStatus(core: Core, status: TaskStatus): void {
  const id = instanceIdOf(status.task_id.value);
  if (core.updatedInstances.has(id)) {
    convergeAll(core, () => true);
    core.updatedInstances.clear();
  }
  core.updatedInstances.add(id);
  core.reconciler.confirm(status.task_id.value);
  handleStatusUpdate(core, status);
}

function onSubscribed(core: Core, frameworkId: string): void {
  core.isSubscribed = true;
  core.subscribedAt = core.nowMs;
  if (core.state.frameworkId !== frameworkId) {
    core.state.frameworkId = frameworkId;
    persist(core, { kind: "framework", value: frameworkId });
  }
  restoreLeavingAgents(core);
  // Makes pending kills be sent again.
  core.lastCallAt.clear();
  for (const specId of core.state.instancesOf.keys()) core.dirty.add(specId);
  core.offerControl.onSubscribed();
  core.reconciler.onSubscribed();
}

function onTime(core: Core): void {
  for (const due of core.timers.popDue(core.nowMs)) {
    if (due === APPLICATIONS_TIMER) wakeApplications(core);
    if (due === undefined || due === APPLICATIONS_TIMER) continue;
    const deployment = core.state.deployments.get(due);
    if (deployment === undefined) {
      core.dirty.add(due);
      const spec = core.state.specs.get(due);
      if (spec !== undefined) requestOffers(core, spec);
    } else if ((rollbackAt(deployment) ?? Number.POSITIVE_INFINITY) <= core.nowMs) {
      const reasons = core.placement.diagnoseDeployment?.(snapshotOf(core), deployment) ?? [];
      const reason = `The deployment timed out and is being rolled back. ${reasons.join(". ")}`;
      const reasonOf = (id: string): string => {
        const own = reasons.filter((each) => each.startsWith(`${id}: `));
        return [
          "the deployment timed out",
          ...own.map((each) => each.slice(id.length + 2).replace(NEXT_ATTEMPT, "")),
        ].join("; ");
      };
      cancelDeployment(core, due, { force: false }, { outcome: "rolled-back", reason, reasonOf });
    } else core.timers.add(rollbackAt(deployment) ?? Number.POSITIVE_INFINITY, due);
  }
}
