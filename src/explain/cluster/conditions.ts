// The wording of the conditions of masters, agents and pools.

import { agentName } from "../../kernel/agents/name.ts";
import { asId } from "../../kernel/ids.ts";
import { conditionKey } from "../../state/health/conditions.ts";
import type { Condition, ConditionEvent } from "../../state/health/types.ts";
import { isConnected, nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";

export const CONDITION_PREDICATES: Readonly<
  Record<Condition["type"], Record<ConditionEvent["kind"], string>>
> = {
  down: { ConditionRaised: "is down", ConditionCleared: "is no longer down" },
  lagging: {
    ConditionRaised: "lags behind the leader",
    ConditionCleared: "no longer lags behind the leader",
  },
  "disk-low": {
    ConditionRaised: "is low on disk space or inodes",
    ConditionCleared: "is no longer low on disk space or inodes",
  },
  "disk-full": { ConditionRaised: "has a full disk", ConditionCleared: "no longer has a full disk" },
  "dns-blocked": {
    ConditionRaised: "cannot serve DNS to its containers",
    ConditionCleared: "serves DNS to its containers again",
  },
  "cannot-launch": { ConditionRaised: "cannot launch tasks", ConditionCleared: "can launch tasks again" },
  "gpus-withdrawn": {
    ConditionRaised: "has a problem with its GPUs",
    ConditionCleared: "no longer has a problem with its GPUs",
  },
  "share-unresponsive": {
    ConditionRaised: "has a file system or directory service that does not respond",
    ConditionCleared: "no longer waits for a file system or directory service",
  },
  "logs-not-forwarded": {
    ConditionRaised: "has a problem with log forwarding",
    ConditionCleared: "no longer has a problem with log forwarding",
  },
  "disk-in-doubt": { ConditionRaised: "has a disk in doubt", ConditionCleared: "has no disk in doubt" },
  "join-refused": {
    ConditionRaised: "turns machines away",
    ConditionCleared: "no longer turns machines away",
  },
  "join-at-risk": {
    ConditionRaised: "may be unable to admit machines",
    ConditionCleared: "can admit machines again",
  },
  "store-key-missing": {
    ConditionRaised: "lacks a store key that secrets are encrypted with",
    ConditionCleared: "no longer lacks a store key",
  },
};

/** Such as "Master m2 is down". */
export function describeCondition(state: ClusterState, { subject, id, type }: Condition): string {
  const name = { master: `Master ${id}`, pool: `Pool ${id}`, agent: `Agent ${nameOfAgent(state, id)}` }[
    subject
  ];
  return `${name} ${CONDITION_PREDICATES[type].ConditionRaised}`;
}

/**
 * A phrase that follows the word "agent". Undefined if the agent has no such problem, or is not connected. The agent still
 * gets tasks, because only those that use the file system wait.
 */
export function shareProblemOf(state: ClusterState, id: string): string | undefined {
  const condition = state.conditions.get(conditionKey({ subject: "agent", id, type: "share-unresponsive" }));
  if (condition === undefined || !isConnected(state.agents.get(asId(id)))) return undefined;
  return `${nameOfAgent(state, id)} reports that ${condition.reason}. Tasks that use it start when it responds; check its server`;
}

export function logForwardingProblems({ conditions, agents }: ClusterState) {
  return [...conditions.values()].flatMap(({ type, id, reason, since }) => {
    const agent = type === "logs-not-forwarded" ? agents.get(asId(id)) : undefined;
    const isConnected = agent?.connection.kind === "connected";
    return isConnected ? [{ agentId: id, text: `Agent ${agentName(agent.spec)} ${reason}.`, since }] : [];
  });
}
