// The command and the events that raise and clear conditions.

import { type AgentId, asId } from "../../kernel/ids.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import { rescissionEvents } from "../decide/agents/removal.ts";
import { accepted, type Decision } from "../decide/decision.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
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
