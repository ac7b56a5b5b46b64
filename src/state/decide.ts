// Validates a command against the state and returns the resulting events. `decide` is pure: it never changes the state,
// and time and ids come from the context. All events of a command are decided against the state before the first of
// them.

import { allocate } from "../allocator/index.ts";
import { assertNever } from "../kernel/assert.ts";
import type { OfferId } from "../kernel/ids.ts";
import { decideRoutedChange } from "../migrations/state/secrets.ts";
import { decideVolumeBackup } from "./backups/decide.ts";
import { decideBackupCheck } from "./backups/decide-checks.ts";
import { maxPackedBytes } from "./codec/packed-size.ts";
import type { Command, Context } from "./commands.ts";
import {
  decideDeactivate,
  decideDrain,
  decideMarkGone,
  decideReactivate,
} from "./decide/agents/availability.ts";
import { decideCorrect } from "./decide/agents/corrections.ts";
import { decideDisk } from "./decide/agents/disk-copies.ts";
import { decideInverseOfferResponse } from "./decide/agents/inverse-offers.ts";
import {
  decideSchedule,
  decideStartMaintenance,
  decideStopMaintenance,
  decideWindow,
} from "./decide/agents/maintenance.ts";
import { decideDisconnectAgent, decideRegister, decideUnregister } from "./decide/agents/registration.ts";
import { decideResume } from "./decide/agents/resumption.ts";
import { decideNoteCertificate, decideReleaseAgent, decideRevokeCertificate } from "./decide/certificates.ts";
import { decideExpire } from "./decide/deadlines.ts";
import { accepted, type Decision } from "./decide/decision.ts";
import { decideRaiseFormat, enforceFormat } from "./decide/format.ts";
import {
  decideDisconnect,
  decideRevive,
  decideSubscribe,
  decideSuppress,
  decideTeardown,
  decideUpdateFramework,
} from "./decide/frameworks.ts";
import { decideLead, decideSetPolicy } from "./decide/lead.ts";
import { messageExecutor, messageFramework, shutdownExecutor } from "./decide/messages.ts";
import { decideAccept, decideDecline } from "./decide/offers/accept.ts";
import { withPrincipal } from "./decide/principal.ts";
import { decideRemoveQuota, decideSetQuota, decideUpdateQuotas } from "./decide/quotas.ts";
import { decideReconcile } from "./decide/reconcile.ts";
import {
  decideAcknowledgeOperation,
  decideReconcileOperations,
} from "./decide/resources/operation-feedback.ts";
import { decideOperate } from "./decide/resources/operator.ts";
import { decideRemoveStore } from "./decide/stores.ts";
import {
  decideAcknowledge,
  decideExecutorExited,
  decideKill,
  decideUpdateStatus,
  decideUpdateStatuses,
} from "./decide/tasks.ts";
import { decideCreateToken, decideRevokeToken } from "./decide/tokens.ts";
import { decideUpdateWeights } from "./decide/weights.ts";
import { decideDrainRun } from "./drains/decide.ts";
import { decideLeave } from "./drains/leave.ts";
import { decideSetCondition } from "./health/conditions.ts";
import { decideRecordSkip } from "./health/skips.ts";
import { decideImages } from "./images/decide.ts";
import { decideRefuseImage } from "./images/refusals.ts";
import { OFFERS_BYTES_MAX, OFFERS_PER_CYCLE_MAX } from "./limits.ts";
import type { ClusterState, Offer } from "./model.ts";
import { decideCreateVolume, decideRemoveVolume, decideResizeVolume } from "./named-volumes/decide.ts";
import { decideMove } from "./named-volumes/moves/decide.ts";
import { decideRbd } from "./named-volumes/rbd/decide.ts";
import { decideReclaim } from "./named-volumes/reclaim.ts";
import { decideSetAside } from "./named-volumes/set-aside.ts";
import { decideVolumeSpace } from "./named-volumes/space.ts";
import { decideNamespace } from "./namespaces/decide.ts";
import { decideNetwork } from "./network/decide.ts";
import { withLiftedFences } from "./network/fences.ts";
import { withNetworkReport } from "./network/subnets.ts";
import { decideOversubscription } from "./oversubscription/gate.ts";
import { decidePool } from "./pools/decide.ts";
import { decideSizing } from "./pools/sizing/decide.ts";
import { allocateOptions } from "./requirements.ts";
import { isRestoring } from "./restore/model.ts";
import { decideRequest } from "./scheduling/demand/request.ts";
import { decideAdvancePreemptions } from "./scheduling/grants/advance.ts";
import { withRestartHolds } from "./scheduling/grants/restart-changes.ts";
import { decideExtendTasks } from "./scheduling/holds/extension.ts";
import { decideSchedulingPass } from "./scheduling/pass.ts";
import { contestOptions } from "./scheduling/shares/contest.ts";
import { decideReencryptSecret } from "./secrets/reencryption.ts";

export type { Decision, Reply } from "./decide/decision.ts";

type AgentCommand = Extract<
  Command,
  {
    kind:
      | "register-agent"
      | "resume-agent"
      | "correct-agent"
      | "disconnect-agent"
      | "unregister-agent"
      | "update-status"
      | "update-statuses"
      | "executor-exited"
      | "message-framework";
  }
>;

type OperatorCommand = Extract<
  Command,
  {
    kind:
      | "deactivate-agent"
      | "reactivate-agent"
      | "drain-agent"
      | "mark-agent-gone"
      | "update-maintenance-schedule"
      | "set-maintenance-window"
      | "start-maintenance"
      | "stop-maintenance"
      | "operate"
      | "create-volume"
      | "resize-volume"
      | "remove-volume"
      | "set-volume-aside"
      | "update-weights"
      | "update-quotas"
      | "set-quota"
      | "remove-quota"
      | "create-token"
      | "revoke-token"
      | "revoke-certificate"
      | "release-agent";
  }
>;

/** Returns the events to apply in order and log as one entry, or a rejection. */
export function decide(state: ClusterState, command: Command, context: Context): Decision {
  const decision = withPrincipal(command.askedBy, dispatch(state, command, context));
  return enforceFormat(state, withRestartHolds(state, command, context, decision));
}

function dispatch(state: ClusterState, command: Command, context: Context): Decision {
  switch (command.kind) {
    case "lead":
      return decideLead(state, command, context);
    case "record-skip":
      return decideRecordSkip(state, command, context.wall);
    case "configure-log-forwarding":
      return accepted([{ kind: "LogForwardingConfigured", logForwarding: command.logForwarding }]);
    case "put-pool":
    case "remove-pool":
      return decidePool(state, command);
    case "size-pools":
    case "sync-pool":
    case "delete-pool-machine":
      return decideSizing(state, command, context);
    case "set-condition":
      return decideSetCondition(state, command);
    case "request-backup-check":
    case "finish-backup-check":
    case "report-backup-damage":
    case "verify-volume-backup":
    case "finish-volume-verification":
    case "cancel-volume-verification":
    case "accept-volume-size":
      return decideBackupCheck(state, command);
    case "start-backup-prune":
    case "set-backup-repository":
    case "request-backup-prune":
    case "finish-backup-prune":
    case "delete-volume-backups":
    case "record-backups-size":
    case "back-up-volume":
    case "finish-volume-backup":
    case "assign-volume-for-backup":
    case "restore-volume":
    case "finish-volume-restore":
      return decideVolumeBackup(state, command, context);
    case "reencrypt-secret":
      return decideReencryptSecret(state, command);
    case "subscribe":
      return decideSubscribe(state, command);
    case "update-framework":
      return decideUpdateFramework(state, command);
    case "disconnect-framework":
      return decideDisconnect(state, command, context);
    case "teardown":
      return decideTeardown(state, command, context);
    case "accept":
      return decideAccept(state, command, context);
    case "decline":
      return decideDecline(state, command, context);
    case "revive":
      return decideRevive(state, command, context);
    case "suppress":
      return decideSuppress(state, command);
    case "add-images":
    case "tag-image":
    case "untag-image":
    case "remove-images":
      return decideImages(state, command);
    case "report-oversubscription":
      return decideOversubscription(state, command);
    case "refuse-image":
      return decideRefuseImage(state, command, context.now);
    case "kill":
      return decideKill(state, command, context);
    case "acknowledge":
      return decideAcknowledge(state, command);
    case "reconcile":
      return decideReconcile(state, command, context);
    case "acknowledge-operation":
      return decideAcknowledgeOperation(state, command);
    case "reconcile-operations":
      return decideReconcileOperations(state, command);
    case "message-executor":
      return messageExecutor(state, command);
    case "shutdown-executor":
      return shutdownExecutor(state, command);
    case "answer-inverse-offers":
      return decideInverseOfferResponse(state, command, context);
    case "set-policy":
      return decideSetPolicy(state, command.policy);
    case "raise-format":
      return decideRaiseFormat(state, command.format);
    case "expire":
      return decideExpire(state, context);
    case "allocate":
      return isRestoring(state) ? accepted([]) : decideAllocate(state, context);
    case "request":
      return decideRequest(state, command, context);
    case "extend-tasks":
      return decideExtendTasks(state, command, context.now);
    case "preempt":
      return isRestoring(state) ? accepted([]) : decideSchedulingPass(state, context);
    case "advance-preemptions":
      return decideAdvancePreemptions(state, context);
    case "change-store":
      return decideRoutedChange(state, command);
    case "remove-store":
      return decideRemoveStore(state, command.store);
    case "decide-disk":
      return decideDisk(state, command);
    case "note-certificate":
      return decideNoteCertificate(state, command, context);
    case "report-network":
    case "change-network-encryption":
    case "advance-network-encryption":
    case "create-network":
    case "delete-network":
    case "release-virtual-address":
    case "declare-backends":
    case "change-task-networks":
    case "collect-virtual-addresses":
      return decideNetwork(state, command, context);
    case "create-namespace":
    case "update-namespace":
    case "delete-namespace":
    case "set-namespace-member":
    case "remove-namespace-member":
    case "release-principal":
      return decideNamespace(state, command);
    case "leave-agent":
      return decideLeave(state, command, context);
    case "finish-drain":
    case "request-drain":
    case "advance-drain":
      return decideDrainRun(state, command, context);
    case "move-volume":
    case "cancel-move":
    case "report-move":
      return decideMove(state, command, context);
    case "report-volume-space":
      return decideVolumeSpace(state, command);
    case "configure-ceph":
    case "report-ceph-health":
    case "report-rbd":
    case "report-rbd-deletion":
      return decideRbd(state, command);
    case "reclaim-volumes":
      return decideReclaim(state, command, context);
    case "record-digest":
      return accepted([{ kind: "DigestRecorded", index: command.index, digest: command.digest }]);
    default:
      return decideForAgent(state, command, context);
  }
}

/** Handles agent commands and passes the rest to `decideForOperator`. */
function decideForAgent(
  state: ClusterState,
  command: AgentCommand | OperatorCommand,
  context: Context,
): Decision {
  switch (command.kind) {
    case "register-agent":
      return withLiftedFences(
        state,
        command,
        withNetworkReport(state, command, context.settings, decideRegister(state, command, context)),
      );
    case "resume-agent":
      return withLiftedFences(
        state,
        command,
        withNetworkReport(state, command, context.settings, decideResume(state, command, context)),
      );
    case "correct-agent":
      return decideCorrect(state, command);
    case "disconnect-agent":
      return decideDisconnectAgent(state, command, context);
    case "unregister-agent":
      return decideUnregister(state, command, context);
    case "update-status":
      return decideUpdateStatus(state, command, context.now);
    case "update-statuses":
      return decideUpdateStatuses(state, command, context.now);
    case "executor-exited":
      return decideExecutorExited(state, command);
    case "message-framework":
      return messageFramework(state, command);
    default:
      return decideForOperator(state, command, context);
  }
}

function decideForOperator(state: ClusterState, command: OperatorCommand, context: Context): Decision {
  switch (command.kind) {
    case "deactivate-agent":
      return decideDeactivate(state, command.agentId);
    case "reactivate-agent":
      return decideReactivate(state, command);
    case "drain-agent":
      return decideDrain(state, command, context);
    case "mark-agent-gone":
      return decideMarkGone(state, command, context);
    case "update-maintenance-schedule":
      return decideSchedule(state, command.windows);
    case "set-maintenance-window":
      return decideWindow(state, command);
    case "start-maintenance":
      return decideStartMaintenance(state, command, context);
    case "stop-maintenance":
      return decideStopMaintenance(state, command.machines);
    case "operate":
      return decideOperate(state, command, context);
    case "resize-volume":
      return decideResizeVolume(state, command, context);
    case "create-volume":
      return decideCreateVolume(state, command, context);
    case "set-volume-aside":
      return decideSetAside(state, command, context.wall);
    case "remove-volume":
      return decideRemoveVolume(state, command);
    case "update-weights":
      return decideUpdateWeights(state, command);
    case "update-quotas":
      return decideUpdateQuotas(state, command);
    case "set-quota":
      return decideSetQuota(state, command);
    case "remove-quota":
      return decideRemoveQuota(state, command.role);
    case "create-token":
      return decideCreateToken(state, command, context);
    case "revoke-token":
      return decideRevokeToken(state, command.tokenId);
    case "revoke-certificate":
      return decideRevokeCertificate(state, command.certificate, context);
    case "release-agent":
      return decideReleaseAgent(state, command.agentId);
    default:
      return assertNever(command);
  }
}

function decideAllocate(state: ClusterState, context: Context): Decision {
  const { now } = context;
  const options = allocateOptions(state, context.constraintCache, now);
  const contest = context.searches && contestOptions(state, context, context.searches);
  const limited = {
    ...options,
    ...contest,
    ...context.samples?.options(state, now),
    offersMax: OFFERS_PER_CYCLE_MAX,
  };
  const allocations =
    context.cycles?.next(state.allocator, now, limited, state.minted.offers) ??
    allocate(state.allocator, now, limited);
  if (allocations.length === 0) return accepted([]);
  const offers: Offer[] = [];
  let bytes = 0;
  for (const allocation of allocations) {
    const id = `${state.clusterId}-O${state.minted.offers + offers.length}` as OfferId;
    const offer = { id, ...allocation, madeAt: now };
    bytes += maxPackedBytes(offer);
    if (bytes > OFFERS_BYTES_MAX && offers.length > 0) {
      context.cycles?.rewindTo(offers.length);
      break;
    }
    offers.push(offer);
  }
  return accepted([{ kind: "OffersMade", offers }]);
}
