// Describes restart holds, for `tepui queue` and as the reason why other work waits.
import { agentName } from "../../kernel/agents/name.ts";
import { type WaitReason, waitReason } from "../../placement/reason.ts";
import { RAISE_LIMIT, timeText, WAIT_OR_ADD_AGENT } from "../../placement/refusal-text.ts";
import type { ClusterState } from "../../state/model.ts";
import { agentsOf, demandNameOf } from "../../state/scheduling/restarts/lookups.ts";
import type { RestartHold } from "../../state/scheduling/restarts/model.ts";
import { canViewWork, unfilteredState } from "../../state/visibility/unfiltered.ts";
import { toWallTime } from "../../state/wall-time.ts";

/** The name is null if the state's user may not view the work. `until` is in wall-clock time. */
export function reportRestartHold(state: ClusterState, hold: RestartHold) {
  const whole = unfilteredState(state);
  const name = demandNameOf(whole, hold);
  const { home, other = hold.target?.agentId ?? home } = agentsOf(whole, hold);
  return {
    name: whole.frameworks.has(hold.frameworkId) && canViewWork(state, { ...hold, name }) ? name : null,
    hosts: [...new Set([home, other])].flatMap((id) => agentName(whole.agents.get(id)?.spec) ?? []),
    until: Math.round(toWallTime(whole, hold.until)),
  };
}

export function restartHoldReason(state: ClusterState, hold: RestartHold, isAtLimit = false): WaitReason {
  const { name, until } = reportRestartHold(state, hold);
  const what = isAtLimit ? "the quota that it needs is" : "the resources or the quota that it needs are";
  const remedy = isAtLimit ? `wait for the role's tasks to end, or ${RAISE_LIMIT}` : WAIT_OR_ADD_AGENT;
  const cause = `${what} held for the restart of ${name ?? "other work"} until ${timeText(until)}`;
  return waitReason({ kind: "held-for-restart", name, until }, { cause, remedy });
}
