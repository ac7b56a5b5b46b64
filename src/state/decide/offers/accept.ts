// Decides ACCEPT and DECLINE. Operations run in order, each on the resources left by the previous ones. Unused
// resources are declined.

import {
  add,
  addSharedOnce,
  allocatedOn,
  NO_RESOURCES,
  type Resources,
  sharedOf,
  without,
} from "../../../allocator/index.ts";
import type { Millis, OfferId, WallMillis } from "../../../kernel/ids.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { agentTotal } from "../../agent-resources.ts";
import { maxPackedBytes } from "../../codec/packed-size.ts";
import type {
  Accept,
  CommandOf,
  Context,
  Conversion,
  LaunchGroup,
  Operation,
  TaskSpec,
} from "../../commands.ts";
import type { Event, EventOf } from "../../events.ts";
import {
  CONVERSIONS_PER_ACCEPT_MAX,
  MESSAGE_CHARACTERS_MAX,
  OFFERS_PER_CALL_MAX,
  OPERATION_BYTES_MAX,
  REFUSE_MS_MAX,
} from "../../limits.ts";
import { after, agentOf, frameworkOf } from "../../lookups.ts";
import type { ClusterState, Framework, Offer } from "../../model.ts";
import { checkReservationShare } from "../../named-volumes/agent-share.ts";
import { launchWithVolumes, type VolumeUnavailable } from "../../named-volumes/launch.ts";
import { NOTHING_HELD } from "../../namespaces/held.ts";
import { hasLaunchLimits, holdWithinLimits, type LimitReached } from "../../namespaces/launch-limits.ts";
import { launchAttached } from "../../network/attach.ts";
import { type MasterReason, type MasterStatus, masterStatus, orLost } from "../../statuses.ts";
import { usesOf } from "../../usage.ts";
import { accepted, type Decision, dropped, partiallyAccepted } from "../decision.ts";
import {
  type ConversionOutcome,
  convert,
  resolveVolumes,
  validateConversion,
} from "../resources/conversions.ts";
import { checkFeedbackLimits, firstRetry, operationsOf } from "../resources/operation-feedback.ts";
import { rescindConflictingOffers } from "./conflicts.ts";
import { type LaunchContext, launchTask } from "./launch.ts";
import { launchGroup } from "./launch-group.ts";

type Refusal = string | VolumeUnavailable | LimitReached;

export function decideAccept(state: ClusterState, command: Accept, { now, wall }: Context): Decision {
  const framework = frameworkOf(state, command.frameworkId);
  const offers = resolveOffers(state, framework, command.offerIds);
  if (typeof offers === "string") return accepted(rejectOperations(framework, command, offers, wall));
  const [first] = offers;
  if (first === undefined) return dropped();
  const agent = agentOf(state, first.agentId);
  const offered = offers.map(({ resources }) => resources).reduce(addSharedOnce);
  const launch: LaunchContext = {
    state,
    framework,
    agentId: first.agentId,
    role: first.role,
    grants: offers.flatMap(({ grant }) => grant ?? []),
    remaining: offered,
    total: agentTotal(agent),
    untouched: offered,
    converted: NO_RESOURCES,
    heldCopies: sharedOf(allocatedOn(state.allocator, agent.id)),
    usedCopies: NO_RESOURCES,
    conversions: 0,
    feedbackCount: 0,
    taskIds: new Set(),
    executors: new Map(),
    assigned: [],
    held: NOTHING_HELD,
    newVolumes: new Map(),
    rbdVolumes: [],
    now,
    wall,
  };
  const uses = () => [...usesOf(state, agent), launch.usedCopies];
  const events: Event[] = [];
  for (const operation of command.operations) pushAll(events, applyOperation(launch, operation, uses));
  const acceptedEvent: EventOf<"OffersAccepted"> = {
    kind: "OffersAccepted",
    frameworkId: framework.id,
    agentId: first.agentId,
    role: first.role,
    offerIds: offers.map(({ id }) => id),
    unused: without(launch.remaining, launch.converted),
    refuseUntil: refuseUntil(state, now, command.refuseMs),
  };
  const rescinded = rescindConflictingOffers(
    state,
    agent,
    acceptedEvent.offerIds,
    offered,
    untouchedOf(launch),
  );
  return accepted([...rescinded, acceptedEvent, ...events]);
}

function untouchedOf({ remaining, untouched }: LaunchContext): Resources {
  return without(remaining, without(remaining, untouched));
}

/** Skips offers that the framework does not hold. */
export function decideDecline(
  state: ClusterState,
  command: CommandOf<"decline">,
  { now }: Context,
): Decision {
  const { frameworkId, refuseMs } = command;
  const offerIds = ownOffers(frameworkOf(state, command.frameworkId), command.offerIds);
  const declined = { kind: "OffersDeclined", frameworkId, offerIds } as const;
  const events =
    offerIds.length === 0 ? [] : [{ ...declined, refuseUntil: refuseUntil(state, now, refuseMs) }];
  const rest = command.offerIds.slice(OFFERS_PER_CALL_MAX);
  return rest.length === 0 ? accepted(events) : partiallyAccepted(events, { ...command, offerIds: rest });
}

/**
 * Returns when the filter expires, or null for no filter (`refuseMs` of 0). The duration is clamped to between one
 * allocation interval and one year.
 */
export function refuseUntil(state: ClusterState, now: Millis, refuseMs: number): Millis | null {
  if (!(refuseMs > 0)) return null;
  return after(
    now,
    Math.round(Math.min(Math.max(refuseMs, state.policy.allocationIntervalMs), REFUSE_MS_MAX)),
  );
}

function ownOffers(framework: Framework, offerIds: readonly OfferId[]): readonly OfferId[] {
  const own = new Set(offerIds.slice(0, OFFERS_PER_CALL_MAX).filter((id) => framework.offers.has(id)));
  return [...own];
}

/** Returns the offers, or an error message. */
function resolveOffers(
  state: ClusterState,
  framework: Framework,
  offerIds: readonly OfferId[],
): readonly Offer[] | string {
  if (offerIds.length === 0) return "No offers specified";
  if (offerIds.length > OFFERS_PER_CALL_MAX)
    return `More than ${OFFERS_PER_CALL_MAX} offers (OFFERS_PER_CALL_MAX)`;
  const offers = new Map<OfferId, Offer>();
  let first: Offer | undefined;
  for (const id of offerIds) {
    if (offers.has(id)) return `Duplicate offer ${id} in offer list`;
    const offer = state.offers.get(id);
    if (offer === undefined) return `Offer ${id} is no longer valid`;
    first ??= offer;
    const error = validateOffer(framework, offer, first);
    if (error !== null) return error;
    offers.set(id, offer);
  }
  return [...offers.values()];
}

function validateOffer(framework: Framework, offer: Offer, first: Offer): string | null {
  if (offer.frameworkId !== framework.id) {
    return `Offer ${offer.id} has invalid framework ${offer.frameworkId} while framework ${framework.id} is expected`;
  }
  if (offer.role !== first.role) {
    return `Offer ${offer.id} is allocated to role ${offer.role}, offer ${first.id} to role ${first.role}`;
  }
  if (offer.agentId === first.agentId) return null;
  return `Offer ${offer.id} is for agent ${offer.agentId}, but offer ${first.id} is for agent ${first.agentId}`;
}

/** Discards every listed offer and fails every operation. */
function rejectOperations(
  framework: Framework,
  command: Accept,
  error: string,
  wall: WallMillis,
): readonly Event[] {
  const offerIds = ownOffers(framework, command.offerIds);
  const events: Event[] =
    offerIds.length === 0 ? [] : [{ kind: "OffersDiscarded", frameworkId: framework.id, offerIds }];
  for (const operation of command.operations) {
    const message = `Task launched with invalid offers: ${error}`;
    for (const task of "tasks" in operation ? operation.tasks : []) {
      const status = masterStatus(
        {
          ...taskIdentity(task),
          state: orLost(framework, "TASK_DROPPED"),
          reason: "INVALID_OFFERS",
          message,
        },
        wall,
      );
      events.push({ kind: "TaskRefused", frameworkId: framework.id, ...taskIdentity(task), status });
    }
    pushAll(
      events,
      operationError(framework, operation, `Operation attempted with invalid offers: ${error}`),
    );
  }
  return events;
}

function applyOperation(
  launch: LaunchContext,
  operation: Operation,
  uses: () => Iterable<Resources>,
): readonly Event[] {
  const { framework, wall } = launch;
  if (operation.kind === "unsupported") {
    return operationError(framework, operation, `${operation.type} is not supported`);
  }
  if (operation.kind === "convert") return applyConversion(launch, operation, uses);
  if (operation.kind === "launch-group") return applyLaunchGroup(launch, operation);
  const error = validateLaunch(operation);
  if (error !== null) return operation.tasks.map((task) => taskError(framework, task, error, wall));
  const events: Event[] = [];
  for (const task of operation.tasks) pushAll(events, applyLaunch(launch, task));
  return events;
}

function applyLaunch(launch: LaunchContext, task: TaskSpec): readonly Event[] {
  const outcome = launchWithExtras(launch, task.invalid === null ? [task] : [], () =>
    launchTask(launch, task),
  );
  if (!isRefusal(outcome)) return outcome;
  const reason = task.isForbidden === true ? "TASK_UNAUTHORIZED" : "TASK_INVALID";
  return [taskError(launch.framework, task, outcome, launch.wall, { reason, cause: task.cause })];
}

/** Decides a launch together with its networks and named volumes. */
function launchWithExtras(
  launch: LaunchContext,
  tasks: readonly Pick<TaskSpec, "taskId" | "network" | "volumes">[],
  decideLaunch: Parameters<typeof launchWithVolumes>[2],
): readonly Event[] | Refusal {
  const undo = hasLaunchLimits(launch) ? undoOf(launch, tasks) : null;
  const outcome = launchAttached(launch, tasks, () => launchWithVolumes(launch, tasks, decideLaunch));
  if (undo === null || isRefusal(outcome)) return outcome;
  const reached = holdWithinLimits(launch, outcome);
  if (reached !== null) undo();
  return reached ?? outcome;
}

/** Returns a function that reverts a successful launch of the tasks. Only its events tell what a launch holds. */
function undoOf(launch: LaunchContext, tasks: readonly Pick<TaskSpec, "taskId">[]): () => void {
  const before = { ...launch };
  const [executors, volumes, assigned] = [
    launch.executors.size,
    launch.newVolumes.size,
    launch.assigned.length,
  ];
  return () => {
    Object.assign(launch, before);
    for (const { taskId } of tasks) launch.taskIds.delete(taskId);
    for (const id of [...launch.executors.keys()].slice(executors)) launch.executors.delete(id);
    for (const id of [...launch.newVolumes.keys()].slice(volumes)) launch.newVolumes.delete(id);
    launch.assigned.length = assigned;
  };
}

/** Ignores an empty group, like an empty LAUNCH. */
function applyLaunchGroup(launch: LaunchContext, group: LaunchGroup): readonly Event[] {
  const { framework, wall } = launch;
  if (group.tasks.length === 0) return [];
  const outcome = launchWithExtras(launch, group.invalid === null ? group.tasks : [], () =>
    launchGroup(launch, group),
  );
  if (!isRefusal(outcome)) return outcome;
  const reason = group.isForbidden === true ? "TASK_GROUP_UNAUTHORIZED" : "TASK_GROUP_INVALID";
  return group.tasks.map((task) => taskError(framework, task, outcome, wall, { reason, cause: group.cause }));
}

/** Later operations in the call see the converted resources. A failed operation is skipped. */
function applyConversion(
  launch: LaunchContext,
  requested: Conversion,
  uses: () => Iterable<Resources>,
): readonly Event[] {
  const { framework, role, agentId, total } = launch;
  const fail = (error: string) => operationError(framework, requested, error);
  if (++launch.conversions > CONVERSIONS_PER_ACCEPT_MAX) {
    return fail(
      `More than ${CONVERSIONS_PER_ACCEPT_MAX} operations on resources in one call (CONVERSIONS_PER_ACCEPT_MAX)`,
    );
  }
  const operation = resolveVolumes(requested, total);
  const error = validateConversion(operation, total, { framework, role }, uses);
  if (error !== null) return fail(error);
  const outcome = convert(launch.remaining, operation, role);
  if (typeof outcome === "string") return fail(outcome);
  const { remaining, consumed, converted } = outcome;
  if (consumed.length === 0) return [];
  const nextTotal = add(without(total, consumed), converted);
  const crowded = checkReservationShare(launch.state, agentOf(launch.state, agentId), total, nextTotal);
  if (crowded !== null) return fail(crowded);
  const by = initiator(launch, operation, outcome);
  if (typeof by === "string") return fail(by);
  launch.remaining = remaining;
  launch.untouched = without(launch.untouched, consumed);
  launch.total = nextTotal;
  launch.converted = add(without(launch.converted, consumed), converted);
  return [{ kind: "AgentResourcesConverted", agentId, operation: operation.type, consumed, converted, by }];
}

/** Returns the operation's framework and feedback schedule, or an error message if a feedback limit is reached. */
function initiator(
  launch: LaunchContext,
  { operationId }: Conversion,
  { consumed, converted }: ConversionOutcome,
): EventOf<"AgentResourcesConverted">["by"] | string {
  const { state, framework, role, now } = launch;
  const frameworkId = framework.id;
  if (operationId === null) return { frameworkId, operationId };
  launch.unacknowledged ??= [...operationsOf(state, framework)].length;
  const error = checkFeedbackLimits(state, launch.unacknowledged, launch.feedbackCount + 1);
  if (error !== null) return error;
  if (maxPackedBytes([operationId, consumed, converted]) > OPERATION_BYTES_MAX) {
    return `An operation with an id must not exceed ${OPERATION_BYTES_MAX} bytes (OPERATION_BYTES_MAX)`;
  }
  // The number is unique: at least one event of this entry precedes this operation, and each later operation adds
  // another.
  const number = state.eventCount + launch.feedbackCount++;
  return { frameworkId, operationId, feedback: { number, role, ...firstRetry(now) } };
}

/** Returns an error that invalidates all tasks of the LAUNCH, or null. */
function validateLaunch(operation: Extract<Operation, { kind: "launch" }>): string | null {
  if (operation.operationId !== null) return "A LAUNCH operation must not have an id";
  return operation.tasks.find((task) => task.poisonsOperation)?.invalid ?? null;
}

function operationError(framework: Framework, operation: Operation, message: string): readonly Event[] {
  const { operationId } = operation;
  if (operationId === null || "tasks" in operation) return [];
  const truncated = message.slice(0, MESSAGE_CHARACTERS_MAX);
  return [{ kind: "OperationRefused", frameworkId: framework.id, operationId, message: truncated }];
}

function isRefusal(outcome: readonly Event[] | Refusal): outcome is Refusal {
  return !Array.isArray(outcome);
}

function taskError(
  framework: Framework,
  task: Pick<TaskSpec, "taskId" | "agentId">,
  error: Refusal,
  wall: WallMillis,
  { reason, cause }: Pick<MasterStatus, "reason" | "cause"> = { reason: "TASK_INVALID" },
): Event {
  const status = masterStatus(
    { ...taskIdentity(task), cause, ...refusalParts(framework, error, reason) },
    wall,
  );
  return { kind: "TaskRefused", frameworkId: framework.id, ...taskIdentity(task), status };
}

function refusalParts(framework: Framework, error: Refusal, reason: MasterReason) {
  if (typeof error === "string") return { state: "TASK_ERROR", reason, message: error } as const;
  if ("limitReached" in error)
    return { state: "TASK_ERROR", reason: "CONTAINER_LIMITATION", message: error.limitReached } as const;
  return {
    state: orLost(framework, "TASK_DROPPED"),
    reason: "RESOURCES_UNKNOWN",
    message: error.unavailable,
  } as const;
}

function taskIdentity({ taskId, agentId }: Pick<TaskSpec, "taskId" | "agentId">) {
  return { taskId, agentId };
}
