// Creates and removes named volumes on request.

import { add } from "../../allocator/index.ts";
import { agentName } from "../../kernel/agents/name.ts";
import { workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { namespacesOfOwner, prefixOf } from "../../kernel/namespaced-names.ts";
import { CEPH_NOT_CONFIGURED, notOnCephText } from "../../kernel/volumes/rbd.ts";
import type { Context } from "../commands.ts";
import { accepted, type Decision, dropped, rejected } from "../decide/decision.ts";
import { convertOnAgent } from "../decide/resources/operator.ts";
import type { Event } from "../events.ts";
import { launchProblemOf } from "../health/launches.ts";
import { agentOf, nameOfAgent } from "../lookups.ts";
import type { Agent, ClusterState, Framework } from "../model.ts";
import { isReserved } from "../pools/queries.ts";
import { AWAITS_AGENTS, isRestoring } from "../restore/model.ts";
import { checkVolumeCount } from "./agent-share.ts";
import { destroyEvents, freeDiskMb, newPlace, persistentDisk, unreservedDisk } from "./disk.ts";
import {
  beingRestoredText,
  findNamedVolume,
  isBeingRestored,
  liveUsers,
  persistentVolumeOf,
  volumeStatus,
} from "./model.ts";
import { endEvents } from "./moves/decide.ts";
import { isMoving } from "./moves/model.ts";
import { checkNamespaceVolumes, namespaceOfVolume } from "./namespaces.ts";
import { checkRbdCount, checkRbdSupport, discardEvents, newRbdPlace } from "./rbd/decide.ts";
import { checkCephLimit } from "./rbd/namespace-limit.ts";
import { reserveDisk } from "./reserve-disk.ts";
import type { RemoveVolume, VolumeCommand } from "./types.ts";

type CreateVolume = Extract<VolumeCommand, { kind: "create-volume" }>;
type ResizeVolume = Extract<VolumeCommand, { kind: "resize-volume" }>;

const USERS_NAMED_MAX = 5;
const ADOPTIONS_PER_ENTRY_MAX = 100;

/** Succeeds without a change if the volume exists as requested, so that a client can retry. */
export function decideCreateVolume(state: ClusterState, command: CreateVolume, { now }: Context): Decision {
  const { owner, name, sizeMb, agentId } = command;
  const existing = findNamedVolume(state, command);
  if (existing !== undefined) {
    if (command.driver === "rbd" && existing.rbd === undefined) return conflict(notOnCephText(existing));
    return existing.sizeMb === sizeMb && (agentId ?? existing.agentId) === existing.agentId
      ? dropped()
      : conflict(
          `Volume "${name}" already exists on ${existing.rbd ? "Ceph" : `agent ${nameOfAgent(state, existing)}`}, with ${existing.sizeMb} MB`,
        );
  }
  if (isRestoring(state)) return conflict(`${AWAITS_AGENTS}: try again shortly`);
  const [namespace] = namespacesOfOwner(owner);
  if (namespace !== undefined && (namespace !== prefixOf(name) || !state.namespaces.has(namespace)))
    return conflict(
      `Volume "${name}" cannot belong to ${owner}: its name must start with an existing namespace`,
    );
  const excess = namespace === undefined ? null : checkNamespaceVolumes(state, namespace, [sizeMb]);
  if (excess !== null) return conflict(excess);
  if (command.driver === "rbd") return createOnCeph(state, command);
  const agent = selectAgent(state, command);
  if (typeof agent === "string") return conflict(agent);
  const error = checkVolumeCount(state, agent, owner, 1);
  if (error !== null) return conflict(error);
  const freeMb = freeDiskMb(state, agent);
  if (freeMb < sizeMb)
    return conflict(
      `Volume "${name}" needs ${sizeMb} MB of disk, but agent ${agentName(agent.spec)} has ${freeMb} MB free`,
    );
  const place = newPlace(state, agent, command, 0);
  const decision = reserveDisk(state, agent, place, now);
  if (decision.kind === "rejected") return decision;
  return accepted([...decision.events, { kind: "VolumeCreated", owner, name, ...place }]);
}

/** The volume is free, so its first agent matters only until a task mounts it. */
function createOnCeph(state: ClusterState, { owner, name, sizeMb, agentId }: CreateVolume): Decision {
  if (state.ceph?.config == null) return conflict(CEPH_NOT_CONFIGURED);
  const [agent] = [...state.agents.values()]
    .filter(({ connection }) => connection.kind === "connected")
    .filter((each) =>
      agentId === null ? checkRbdSupport(state, each) === null && !each.deactivation : each.id === agentId,
    )
    .sort((a, b) => (a.rbdVolumes?.length ?? 0) - (b.rbdVolumes?.length ?? 0));
  if (agent === undefined)
    return conflict(
      agentId === null ? "No active agent can attach Ceph volumes" : `Agent ${agentId} is not connected`,
    );
  const error =
    checkRbdSupport(state, agent) ??
    checkRbdCount(state, 1) ??
    checkCephLimit(state, namespacesOfOwner(owner)[0], sizeMb);
  if (error !== null) return conflict(error);
  return accepted([
    { kind: "VolumeCreated", owner, name, ...newRbdPlace(state, agent, { owner, name, sizeMb }, 0) },
  ]);
}

/** Tasks keep running. A size below the volume's contents deletes nothing, but the contents can then only shrink. */
export function decideResizeVolume(state: ClusterState, command: ResizeVolume, { now }: Context): Decision {
  const { owner, name, sizeMb } = command;
  const volume = findNamedVolume(state, command);
  if (volume === undefined) return rejected("volume-unknown", `Volume "${name}" does not exist`);
  if (isBeingRestored(volume)) return conflict(beingRestoredText(volume));
  const status = volumeStatus(state, volume);
  if (status.status === "lost") return conflict(status.reason);
  if (isMoving(volume)) return conflict(`Volume "${name}" is moving: resize it afterwards`);
  const resized: Event = { kind: "VolumeResized", owner, name, sizeMb };
  const addedMb = sizeMb - volume.sizeMb;
  if (addedMb === 0) return volume.isLimited ? dropped() : accepted([resized]);
  if (addedMb < 0 && volume.rbd !== undefined)
    return conflict(`The Ceph volume "${name}" has ${volume.sizeMb} MB, and cannot shrink`);
  const [before, after] = [persistentDisk(volume), persistentDisk({ ...volume, sizeMb })];
  if (addedMb < 0) {
    const disk = { consumed: before, converted: add(after, unreservedDisk(-addedMb)) };
    return accepted([
      {
        kind: "AgentResourcesConverted",
        agentId: volume.agentId,
        operation: "SHRINK_VOLUME",
        ...disk,
        by: null,
      },
      resized,
    ]);
  }
  const namespace = namespaceOfVolume(state, volume);
  const excess =
    namespace === undefined
      ? null
      : (checkNamespaceVolumes(state, namespace, [sizeMb], volume) ??
        checkCephLimit(state, namespace, volume.rbd ? addedMb : 0));
  if (excess !== null) return conflict(excess);
  if (volume.rbd !== undefined) return accepted([resized]);
  const agent = agentOf(state, volume.agentId);
  const freeMb = freeDiskMb(state, agent);
  if (freeMb < addedMb)
    return conflict(
      `Volume "${name}" needs ${addedMb} MB more disk, but agent ${agentName(agent.spec)} has ${freeMb} MB free`,
    );
  const disk = { source: add(before, unreservedDisk(addedMb)), resources: after };
  const operation = {
    kind: "convert",
    type: "GROW_VOLUME",
    operationId: null,
    invalid: null,
    ...disk,
  } as const;
  const decision = convertOnAgent(state, agent, operation, now);
  return decision.kind === "rejected" ? decision : accepted([...decision.events, resized]);
}

/** The agent deletes the data when it is next connected. The data of a lost volume stays on its disk. */
export function decideRemoveVolume(state: ClusterState, { owner, name, createdAt }: RemoveVolume): Decision {
  const volume = findNamedVolume(state, { owner, name });
  if (volume === undefined) return rejected("volume-unknown", `Volume "${name}" does not exist`);
  if (createdAt !== undefined && createdAt !== volume.createdAt)
    return rejected("volume-unknown", `Volume "${name}" was removed, and a new volume has its name`);
  if (isBeingRestored(volume)) return conflict(beingRestoredText(volume));
  const isLost = volume.rbd === undefined && persistentVolumeOf(state, volume) === undefined;
  const users = isLost ? [] : liveUsers(state, volume).map(({ taskId }) => taskId);
  if (users.length > 0) {
    const more = users.length > USERS_NAMED_MAX ? ", ..." : "";
    return conflict(`Volume "${name}" is in use by ${users.slice(0, USERS_NAMED_MAX).join(", ")}${more}`);
  }
  return accepted([
    ...(isMoving(volume) ? endEvents(state, volume, "The volume was removed") : []),
    ...destroyEvents(state, volume),
    { kind: "VolumeRemoved", owner, name },
    ...discardEvents(volume, volume),
  ]);
}

/**
 * When a framework first authenticates, the volumes that it used last follow it to its principal. Its tasks would
 * otherwise get empty ones. Services and jobs share their volumes, so either one adopts those of both.
 * @returns the next batch of events; none once all volumes are adopted
 */
export function adoptVolumes(
  state: ClusterState,
  framework: Framework,
  owner: string | null,
): readonly Event[] {
  if (framework.spec.principal !== null || owner === null || owner === "") return [];
  const isBuiltIn = (each: Framework | undefined) => workloadsOf(each?.spec).workloads !== undefined;
  const events: Event[] = [];
  for (const { owner: current, name, users } of state.namedVolumes.values()) {
    if (current !== "" || findNamedVolume(state, { owner, name }) !== undefined) continue;
    const isOwn = users.some(
      ({ frameworkId }) =>
        frameworkId === framework.id ||
        (isBuiltIn(framework) && isBuiltIn(state.frameworks.get(frameworkId))),
    );
    if (isOwn && events.push({ kind: "VolumeAdopted", owner, name }) === ADOPTIONS_PER_ENTRY_MAX) break;
  }
  return events;
}

function selectAgent(state: ClusterState, { agentId, owner }: CreateVolume): Agent | string {
  if (agentId !== null) {
    const agent = state.agents.get(agentId);
    return agent?.connection.kind === "connected" ? agent : `Agent ${agentId} is not connected`;
  }
  let best: { readonly agent: Agent; readonly freeMb: number } | undefined;
  let refusal: string | undefined;
  for (const agent of state.agents.values()) {
    const isActive = agent.connection.kind === "connected" && agent.deactivation === undefined;
    if (!isActive) continue;
    const freeMb = freeDiskMb(state, agent);
    if (best !== undefined && freeMb <= best.freeMb) continue;
    // Only work that asks for the pool could use the volume there.
    const problem = isReserved(state, agent)
      ? "is in a reserved pool: name it to create the volume there"
      : launchProblemOf(state, agent.id);
    const error =
      problem === null
        ? checkVolumeCount(state, agent, owner, 1)
        : `Agent ${agentName(agent.spec)} ${problem}`;
    if (error === null) best = { agent, freeMb };
    else refusal = error;
  }
  return best?.agent ?? refusal ?? "No agent is active";
}

function conflict(message: string): Decision {
  return rejected("operation-conflict", message);
}
