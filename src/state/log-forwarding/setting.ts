// The cluster's log collector: its event, and what members may not see of the agents' problems with it.
import { type EventKinds, preserveNothing } from "../event-kinds/event-kind.ts";
import type { Condition } from "../health/types.ts";
import type { ClusterState } from "../model.ts";

export const LOG_FORWARDING_EVENTS = {
  LogForwardingConfigured: {
    since: 15,
    evolve: (state, { logForwarding }) => {
      if (logForwarding === null) delete state.logForwarding;
      else state.logForwarding = logForwarding;
    },
    preserve: preserveNothing,
    effects: (_, { agents }) =>
      [...agents.keys()].map((agentId) => ({ to: "agent", agentId, message: { kind: "log-collector" } })),
    text: ({ logForwarding }) => logForwarding?.location ?? "turned off",
    subjects: () => [],
  },
} satisfies Partial<EventKinds>;

/** Whether the condition's reason can name the tasks of any namespace, and so must be hidden from members. */
export function namesTasks({ type }: Pick<Condition, "type">): boolean {
  return type === "logs-not-forwarded";
}

export function withoutTaskNames(conditions: ClusterState["conditions"]): ClusterState["conditions"] {
  const reason = "has a problem with log forwarding. An admin can see it with tepui log-forwarding";
  return new Map([...conditions].map(([key, each]) => [key, namesTasks(each) ? { ...each, reason } : each]));
}
