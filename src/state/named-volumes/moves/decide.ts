// Starts and cancels the move of named volumes, and advances it on the agents' reports.

import { sum } from "../../../allocator/index.ts";
import { formatAddress } from "../../../kernel/address.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import type { MoveReport } from "../../../kernel/volumes/moves.ts";
import { shortfallText } from "../../budgets/planned-stops.ts";
import { moveShortfall } from "../../budgets/volumes.ts";
import type { CommandOf, Context } from "../../commands.ts";
import { accepted, type Decision, dropped, rejected, responded } from "../../decide/decision.ts";
import { convertOnAgent } from "../../decide/resources/operator.ts";
import { toAgent } from "../../event-kinds/receivers.ts";
import type { Event } from "../../events.ts";
import { agentOf, isConnected, nameOfAgent } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { destroyEvents, newPlace, persistentDisk, unreservedDisk } from "../disk.ts";
import { MOVE_TARGET_WAIT_MS } from "../limits.ts";
import { findNamedVolume, isFree, isLeaving, liveUsers, persistentVolumeOf } from "../model.ts";
import { assignEvents } from "../rbd/decide.ts";
import { isRbd } from "../rbd/model.ts";
import type { MoveCommand, NamedVolume, VolumeName } from "../types.ts";
import {
  checkMoveSupport,
  isDestination,
  isMoving,
  type MovingVolume,
  sidesOf,
  volumesOfMove,
} from "./model.ts";
import { needsFailover, planMove, sizeMbOf, withCompanions } from "./plan.ts";

export function decideMove(state: ClusterState, command: MoveCommand, context: Context): Decision {
  if (command.kind === "report-move") return decideReport(state, command);
  return command.kind === "move-volume" ? decideStart(state, command, context) : decideCancel(state, command);
}

/** Succeeds without a change if the volume is on the agent or on its way there, so that a client can retry. */
function decideStart(
  state: ClusterState,
  command: CommandOf<"move-volume">,
  { now, wall }: Context,
): Decision {
  const volume = findNamedVolume(state, command);
  if (volume === undefined) return rejected("volume-unknown", `Volume "${command.name}" does not exist`);
  if (isDestination(state, volume, command.agentId)) return dropped();
  const isFailover = command.stalledEpoch !== undefined;
  if (isFailover && !(volume.rbd?.epoch === command.stalledEpoch && needsFailover(state, volume)))
    return dropped();
  const plan = planMove(state, wall, volume, command.agentId);
  if (typeof plan === "string") return rejected("operation-conflict", plan);
  const shortfall = isFailover || command.isForced ? undefined : moveShortfall(state, volume);
  if (shortfall !== undefined)
    return rejected(
      "operation-conflict",
      `The move would disrupt ${shortfallText(shortfall)}. Try again when more are healthy, or use --force`,
    );
  const { target } = plan;
  const force = command.isForced && { isForced: command.isForced };
  const volumes = plan.volumes.filter(({ rbd }) => rbd === undefined);
  if (volumes.length === 0) return accepted(reassignments(state, plan.volumes, target.id, isFailover));
  const moveId = `${state.eventCount}`;
  const started = volumes.map(({ owner, ...spec }, index) => {
    const to = newPlace(state, target, spec, index);
    return { kind: "VolumeMoveStarted", owner, name: spec.name, moveId, to, ...force } as const;
  });
  const disk = {
    source: unreservedDisk(sizeMbOf(volumes)),
    resources: sum(started.map(({ to }) => persistentDisk(to))),
  };
  const operation = { kind: "convert", type: "CREATE", operationId: null, invalid: null, ...disk } as const;
  const decision = convertOnAgent(state, target, operation, now);
  return decision.kind === "rejected" ? decision : accepted([...decision.events, ...started]);
}

/** Ceph volumes need no copy. They move at once, or else when the local volumes of their tasks switch. */
function reassignments(
  state: ClusterState,
  volumes: readonly NamedVolume[],
  agentId: AgentId,
  isFailover = false,
): readonly Event[] {
  return volumes.filter(isRbd).flatMap((volume) => {
    const events = assignEvents(state, volume, agentId);
    const isInUse = !isFree(state, volume) && liveUsers(state, volume).length > 0;
    const cause = isFailover && volume.rbd.isStalled && { isFailover };
    return isInUse ? events.map((event) => ({ ...event, isMove: true, ...cause })) : events;
  });
}

export function decideCancel(state: ClusterState, name: VolumeName): Decision {
  const volume = findNamedVolume(state, name);
  if (volume === undefined) return rejected("volume-unknown", `Volume "${name.name}" does not exist`);
  if (isLeaving(state, volume)) return alreadySwitched(state, volume);
  if (!isMoving(volume)) return dropped();
  const { id, phase, other } = volume.move;
  if (phase === "switched") return alreadySwitched(state, volume);
  const lists = [volume, other].map(({ agentId }) => volumesOfMove(state, agentId, id));
  const volumes = lists.find(({ length }) => length > 0) ?? [volume];
  return accepted(volumes.flatMap((each) => endEvents(state, each, "The move was canceled")));
}

function alreadySwitched(state: ClusterState, volume: NamedVolume): Decision {
  return rejected(
    "operation-conflict",
    `Volume "${volume.name}" has already switched to ${nameOfAgent(state, volume)}`,
  );
}

/** Deletes the copy that is not the volume. */
export function endEvents(
  state: ClusterState,
  volume: MovingVolume,
  failure: string | null,
): readonly Event[] {
  const { owner, name, move } = volume;
  return [...destroyEvents(state, move.other), { kind: "VolumeMoveEnded", owner, name, failure }];
}

function decideReport(state: ClusterState, { agentId, moveId, report }: CommandOf<"report-move">): Decision {
  const volumes = volumesOfMove(state, agentId, moveId);
  const [first] = volumes;
  if (first === undefined) return dropped();
  const { phase } = first.move;
  const { source, target } = sidesOf(first);
  const each = (events: (volume: MovingVolume) => readonly Event[]) => accepted(volumes.flatMap(events));
  const step = agentId === target.agentId ? report.step : null;
  if (phase === "switched") {
    if (step === "confirmed") return each((volume) => endEvents(state, volume, null));
    if (persistentVolumeOf(state, target) !== undefined) return dropped();
    // No task has run on the target, because the volume is unavailable until the move ends.
    return each((volume) => [
      switched(volume),
      { kind: "VolumeMoveEnded", ...nameOf(volume), failure: removedText(target.hostname) },
    ]);
  }
  const failure = failureOf(state, first, report);
  if (failure !== null) return each((volume) => endEvents(state, volume, failure));
  // Stop the tasks only if the budgets still allow it after the copy. Otherwise the target reports again.
  if (step === "copied" && phase === "copying" && moveShortfall(state, first) === undefined)
    return each((volume) => [{ kind: "VolumeFrozen", ...nameOf(volume) }]);
  if (step === "verified" && phase === "stopping")
    return volumes.some((volume) => liveUsers(state, volume).length > 0)
      ? dropped()
      : accepted([...volumes.map(switched), ...reassignments(state, withCompanions(state, first), agentId)]);
  if (report.step !== "offered" || agentId !== source.agentId) return dropped();
  const { ip, hostname, port } = agentOf(state, agentId).spec;
  const order = { moveId, ticket: report.ticket, isFinal: report.isFinal };
  const address = formatAddress({ host: ip ?? hostname, port });
  return responded(toAgent(state, target.agentId, { kind: "copy-volumes", ...order, source: address }));
}

/** Returns why a move that has not switched must be rolled back, or null. It waits for a source that may return. */
function failureOf(state: ClusterState, volume: MovingVolume, report: MoveReport): string | null {
  if (report.step === "failed") return report.reason;
  const { other } = volume.move;
  const lost = [volume, other].find((place) => persistentVolumeOf(state, place) === undefined);
  if (lost !== undefined) return removedText(lost.hostname);
  const target = agentOf(state, other.agentId);
  const isOverdue = report.step === "offered" && report.frozenMs > MOVE_TARGET_WAIT_MS;
  if (target.connection.kind === "unreachable" || (isOverdue && !isConnected(target)))
    return `Agent ${nameOfAgent(state, other)} is ${target.connection.kind}`;
  if (target.deactivation !== undefined)
    return `Agent ${nameOfAgent(state, other)} was deactivated or drained`;
  return checkMoveSupport(target) ?? checkMoveSupport(agentOf(state, volume.agentId));
}

function switched(volume: MovingVolume): Event {
  return { kind: "VolumeMoved", ...nameOf(volume), agentId: volume.move.other.agentId };
}

function removedText(hostname: string): string {
  return `Agent ${hostname} was removed from the cluster`;
}

function nameOf({ owner, name }: VolumeName): VolumeName {
  return { owner, name };
}
