// The problems of named volumes, and of Ceph.

import { agentName } from "../../kernel/agents/name.ts";
import { outdatedMountsText, poolSpaceText } from "../../kernel/volumes/rbd.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import {
  isBeingRestored,
  isPlaceholder,
  persistentVolumeOf,
  successorOf,
} from "../../state/named-volumes/model.ts";
import { cephHealthOf, mountObstacle, rbdRefusal } from "../../state/named-volumes/rbd/model.ts";
import { isNearlyFull, nearlyFullText } from "../../state/named-volumes/space.ts";
import type { NamedVolume } from "../../state/named-volumes/types.ts";
import type { Problem } from "./problem.ts";
import { problem } from "./problem.ts";

export function volumeProblems(state: ClusterState): readonly Problem[] {
  const replaced = new Set(
    [...state.absentAgents.keys()].filter((id) => {
      const agent = state.agents.get(id);
      return agent?.volumes !== undefined && successorOf(state, agent) !== undefined;
    }),
  );
  const volumes = [...state.namedVolumes.values()];
  return [
    ...volumes.flatMap((each) => lossProblem(state, each, replaced.has(each.agentId)) ?? []),
    ...volumes.filter(isNearlyFull).map((each) => problem("volume-full", nearlyFullText(each))),
    ...volumes.flatMap((each) => drainedProblem(state, each) ?? []),
    ...cephProblems(state),
  ];
}

/** @param isReplaced another agent has taken the place of the volume's */
function lossProblem(state: ClusterState, volume: NamedVolume, isReplaced: boolean): Problem | undefined {
  if (volume.rbd !== undefined && !isPlaceholder(volume)) return undefined;
  const isRemoved = persistentVolumeOf(state, volume) === undefined;
  if ((!isRemoved && !isReplaced) || isBeingRestored(volume)) return undefined;
  const cause = isRemoved ? "was removed from the cluster" : "has lost its work directory";
  const text = isPlaceholder(volume)
    ? `Volume ${volume.name} has no data, because its restore failed: ${volume.restore?.error}`
    : `Volume ${volume.name} is lost: its agent ${nameOfAgent(state, volume)} ${cause}`;
  return problem("volume-lost", text);
}

/** DRAIN_AGENT moves no volumes. The problem needs no waiting task, because a scheduled job has none yet. */
function drainedProblem(state: ClusterState, { name, agentId, move, rbd }: NamedVolume): Problem | undefined {
  if (state.agents.get(agentId)?.deactivation?.drain == null || (move ?? rbd) !== undefined) return undefined;
  const text =
    `Volume ${name} is on the drained agent ${nameOfAgent(state, agentId)}, so its workloads wait. ` +
    `Run \`tepui volume move ${name}\`, or reactivate the agent`;
  return problem("volume-drained", text);
}

function cephProblem(severity: Problem["severity"], text: string): Problem {
  return problem("ceph-failing", text.replace(/^the/, "The"), { severity });
}

function* cephProblems(state: ClusterState): Generator<Problem> {
  const { config = null, discarded = [] } = state.ceph ?? {};
  const { space, excludedAgentIds } = cephHealthOf(state);
  if (config !== null && space !== "available")
    yield cephProblem(space === "full" ? "critical" : "warning", poolSpaceText(config.pool, space));
  for (const agent of excludedAgentIds.flatMap((id) => state.agents.get(id) ?? []))
    yield cephProblem("warning", `Agent ${agentName(agent.spec)} ${rbdRefusal(state, agent)}`);
  for (const volume of state.namedVolumes.values()) {
    const obstacle = volume.rbd?.problem && mountObstacle(state, volume);
    if (obstacle) yield cephProblem("critical", obstacle);
    if (volume.rbd?.isOutdated) yield cephProblem("warning", outdatedMountsText(volume.name));
  }
  const failed = discarded.find((each) => each.problem !== undefined);
  if (failed !== undefined)
    yield cephProblem(
      "warning",
      `The images of removed volumes (${discarded.length}) are still in Ceph. ${failed.problem}`,
    );
}
