// Validates a command against the state and returns the resulting events. `decide` is pure: it never changes the state,
// and time and ids come from the context. All events of a command are decided against the state before the first of
// them.

import { allocate } from "../allocator/index.ts";
import type { FrameworkId, OfferId } from "../kernel/ids.ts";
import { decideRoutedChange } from "../migrations/state/secrets.ts";
import { decideVolumeBackup } from "./backups/decide.ts";
import { decideBackupCheck } from "./backups/decide-checks.ts";
import { maxPackedBytes } from "./codec/packed-size.ts";
import type { Command, CommandOf, Context } from "./commands.ts";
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
  connectedFramework,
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

type Decider<Call> = (state: ClusterState, command: Call, context: Context) => Decision;

/** Returns the events to apply in order and log as one entry, or a rejection. */
export function decide(state: ClusterState, command: Command, context: Context): Decision {
  // The compiler cannot see that the kind has selected the function.
  const decider = DECIDERS[command.kind] as Decider<Command>;
  const decision = withPrincipal(command.askedBy, decider(state, command, context));
  return enforceFormat(state, withRestartHolds(state, command, context, decision));
}

const DECIDERS: { readonly [Kind in Command["kind"]]: Decider<CommandOf<Kind>> } = {
  lead: decideLead,
  "record-skip": (state, command, context) => decideRecordSkip(state, command, context.wall),
  "configure-log-forwarding": (_, command) =>
    accepted([{ kind: "LogForwardingConfigured", logForwarding: command.logForwarding }]),
  "put-pool": decidePool,
  "remove-pool": decidePool,
  "size-pools": decideSizing,
  "sync-pool": decideSizing,
  "delete-pool-machine": decideSizing,
  "set-condition": decideSetCondition,
  "request-backup-check": decideBackupCheck,
  "finish-backup-check": decideBackupCheck,
  "report-backup-damage": decideBackupCheck,
  "verify-volume-backup": decideBackupCheck,
  "finish-volume-verification": decideBackupCheck,
  "cancel-volume-verification": decideBackupCheck,
  "accept-volume-size": decideBackupCheck,
  "start-backup-prune": decideVolumeBackup,
  "set-backup-repository": decideVolumeBackup,
  "request-backup-prune": decideVolumeBackup,
  "finish-backup-prune": decideVolumeBackup,
  "delete-volume-backups": decideVolumeBackup,
  "record-backups-size": decideVolumeBackup,
  "back-up-volume": decideVolumeBackup,
  "finish-volume-backup": decideVolumeBackup,
  "assign-volume-for-backup": decideVolumeBackup,
  "restore-volume": decideVolumeBackup,
  "finish-volume-restore": decideVolumeBackup,
  "reencrypt-secret": decideReencryptSecret,
  subscribe: decideSubscribe,
  "update-framework": fromConnectedFramework(decideUpdateFramework),
  "disconnect-framework": decideDisconnect,
  teardown: decideTeardown,
  accept: fromConnectedFramework(decideAccept),
  decline: fromConnectedFramework(decideDecline),
  revive: fromConnectedFramework(decideRevive),
  suppress: fromConnectedFramework(decideSuppress),
  "add-images": decideImages,
  "tag-image": decideImages,
  "untag-image": decideImages,
  "remove-images": decideImages,
  "report-oversubscription": decideOversubscription,
  "refuse-image": (state, command, context) => decideRefuseImage(state, command, context.now),
  kill: fromConnectedFramework(decideKill),
  acknowledge: fromConnectedFramework(decideAcknowledge),
  reconcile: fromConnectedFramework(decideReconcile),
  "acknowledge-operation": fromConnectedFramework(decideAcknowledgeOperation),
  "reconcile-operations": fromConnectedFramework(decideReconcileOperations),
  "message-executor": fromConnectedFramework(messageExecutor),
  "shutdown-executor": fromConnectedFramework(shutdownExecutor),
  "answer-inverse-offers": fromConnectedFramework(decideInverseOfferResponse),
  "set-policy": (state, command) => decideSetPolicy(state, command.policy),
  "raise-format": (state, command) => decideRaiseFormat(state, command.format),
  expire: (state, _, context) => decideExpire(state, context),
  allocate: (state, _, context) => (isRestoring(state) ? accepted([]) : decideAllocate(state, context)),
  request: decideRequest,
  "extend-tasks": (state, command, context) => decideExtendTasks(state, command, context.now),
  preempt: (state, _, context) => (isRestoring(state) ? accepted([]) : decideSchedulingPass(state, context)),
  "advance-preemptions": (state, _, context) => decideAdvancePreemptions(state, context),
  "change-store": decideRoutedChange,
  "remove-store": (state, command) => decideRemoveStore(state, command.store),
  "decide-disk": decideDisk,
  "note-certificate": decideNoteCertificate,
  "report-network": decideNetwork,
  "change-network-encryption": decideNetwork,
  "advance-network-encryption": decideNetwork,
  "create-network": decideNetwork,
  "delete-network": decideNetwork,
  "release-virtual-address": decideNetwork,
  "declare-backends": decideNetwork,
  "change-task-networks": decideNetwork,
  "collect-virtual-addresses": decideNetwork,
  "create-namespace": decideNamespace,
  "update-namespace": decideNamespace,
  "delete-namespace": decideNamespace,
  "set-namespace-member": decideNamespace,
  "remove-namespace-member": decideNamespace,
  "release-principal": decideNamespace,
  "leave-agent": decideLeave,
  "finish-drain": decideDrainRun,
  "request-drain": decideDrainRun,
  "advance-drain": decideDrainRun,
  "move-volume": decideMove,
  "cancel-move": decideMove,
  "report-move": decideMove,
  "report-volume-space": decideVolumeSpace,
  "configure-ceph": decideRbd,
  "report-ceph-health": decideRbd,
  "report-rbd": decideRbd,
  "report-rbd-deletion": decideRbd,
  "reclaim-volumes": decideReclaim,
  "record-digest": (_, command) =>
    accepted([{ kind: "DigestRecorded", index: command.index, digest: command.digest }]),
  "register-agent": registration(decideRegister),
  "resume-agent": registration(decideResume),
  "correct-agent": decideCorrect,
  "disconnect-agent": decideDisconnectAgent,
  "unregister-agent": decideUnregister,
  "update-status": (state, command, context) => decideUpdateStatus(state, command, context.now),
  "update-statuses": (state, command, context) => decideUpdateStatuses(state, command, context.now),
  "executor-exited": decideExecutorExited,
  "message-framework": messageFramework,
  "deactivate-agent": (state, command) => decideDeactivate(state, command.agentId),
  "reactivate-agent": decideReactivate,
  "drain-agent": decideDrain,
  "mark-agent-gone": decideMarkGone,
  "update-maintenance-schedule": (state, command) => decideSchedule(state, command.windows),
  "set-maintenance-window": decideWindow,
  "start-maintenance": decideStartMaintenance,
  "stop-maintenance": (state, command) => decideStopMaintenance(state, command.machines),
  operate: decideOperate,
  "resize-volume": decideResizeVolume,
  "create-volume": decideCreateVolume,
  "set-volume-aside": (state, command, context) => decideSetAside(state, command, context.wall),
  "remove-volume": decideRemoveVolume,
  "update-weights": decideUpdateWeights,
  "update-quotas": decideUpdateQuotas,
  "set-quota": decideSetQuota,
  "remove-quota": (state, command) => decideRemoveQuota(state, command.role),
  "create-token": decideCreateToken,
  "revoke-token": (state, command) => decideRevokeToken(state, command.tokenId),
  "revoke-certificate": (state, command, context) =>
    decideRevokeCertificate(state, command.certificate, context),
  "release-agent": (state, command) => decideReleaseAgent(state, command.agentId),
};

/** Rejects the call of a framework that is unknown or not connected. */
function fromConnectedFramework<Call extends { readonly frameworkId: FrameworkId }>(
  decider: Decider<Call>,
): Decider<Call> {
  return (state, command, context) => {
    const found = connectedFramework(state, command.frameworkId);
    return "rejection" in found ? found.rejection : decider(state, command, context);
  };
}

function registration<Call extends CommandOf<"register-agent" | "resume-agent">>(
  decider: Decider<Call>,
): Decider<Call> {
  return (state, command, context) => {
    const decision = withNetworkReport(state, command, context.settings, decider(state, command, context));
    return withLiftedFences(state, command, decision);
  };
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
