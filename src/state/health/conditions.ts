// The command and the events that raise and clear conditions.

import { type AgentId, asId } from "../../kernel/ids.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import { rescissionEvents } from "../decide/agents/removal.ts";
import { accepted, type Decision } from "../decide/decision.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
import { noEffects } from "../event-kinds/receivers.ts";
import { nameOfAgent } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import type { Condition, ConditionEvent, SetCondition } from "./types.ts";

const AGENT_PROBLEMS = [
  "cannot-launch",
  "gpus-withdrawn",
  "share-unresponsive",
  "logs-not-forwarded",
] as const;
/** The conditions for which an agent reports a reason. */
export type ProblemType = (typeof AGENT_PROBLEMS)[number];

export function isAgentProblem(type: Condition["type"]): type is ProblemType {
  return AGENT_PROBLEMS.some((each) => each === type);
}

export function conditionKey({ subject, id, type }: Condition): string {
  return `${subject}/${type}/${id}`;
}

export function isRecorded({ conditions }: Pick<ClusterState, "conditions">, condition: Condition): boolean {
  const recorded = conditions.get(conditionKey(condition));
  const tracksReason =
    condition.subject === "pool" || (isAgentProblem(condition.type) && condition.type !== "cannot-launch");
  if (tracksReason && recorded?.reason !== condition.reason) return false;
  if (recorded?.usableGpus !== condition.usableGpus || recorded?.disk !== condition.disk) return false;
  return recorded !== undefined && recorded.voters?.join() === condition.voters?.join();
}

export function decideSetCondition(state: ClusterState, { condition, isRaised }: SetCondition): Decision {
  const { subject, id, type } = condition;
  if (isRaised) {
    if (isRecorded(state, condition)) return accepted([]);
    const agent = type === "cannot-launch" ? state.agents.get(asId<AgentId>(id)) : undefined;
    const rescinded = agent === undefined ? [] : rescissionEvents(state, agent, "agent-changed");
    return accepted([...rescinded, { kind: "ConditionRaised", condition }]);
  }
  const event = { kind: "ConditionCleared", condition: { subject, id, type } } as const;
  return accepted(state.conditions.has(conditionKey(condition)) ? [event] : []);
}

const CONDITION_EVENT = {
  since: 10,
  preserve: (cow: CopyOnWrite) => cow.conditions(),
  effects: noEffects,
  text: ({ condition: { subject, id, type } }: ConditionEvent) => `${subject} ${id}: ${type}`,
};

export const CONDITION_EVENTS = {
  ConditionRaised: {
    ...CONDITION_EVENT,
    evolve: ({ conditions }, { condition }, wall) => {
      const key = conditionKey(condition);
      conditions.set(key, { ...condition, since: conditions.get(key)?.since ?? wall });
    },
  },
  ConditionCleared: {
    ...CONDITION_EVENT,
    evolve: ({ conditions }, { condition }) => void conditions.delete(conditionKey(condition)),
  },
} satisfies Partial<EventKinds>;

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
export function describeCondition({ kind, condition }: ConditionEvent, state: ClusterState): string {
  const { subject, id, type } = condition;
  const name = {
    master: `Master ${id}`,
    pool: `Pool ${id}`,
    agent: `Agent ${nameOfAgent(state, id)}`,
  }[subject];
  return `${name} ${CONDITION_PREDICATES[type][kind]}`;
}
