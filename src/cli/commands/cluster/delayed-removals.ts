// Tells the user that the leader is limiting the rate of agent removals.

/** @param metrics the leader's `/metrics` */
export function delayedRemovalsNotice(metrics: string): string | undefined {
  const count = /^tepui_agent_removals_delayed ([1-9]\d*)$/m.exec(metrics)?.[1];
  if (count === undefined) return undefined;
  return (
    `timed-out agents that are not marked unreachable yet because of --agent-removal-rate-limit: ${count}. ` +
    "If many agents are disconnected, the masters may be the ones that are cut off. " +
    "The tasks of these agents are not replaced yet; for an agent that will not return, run tepui agents mark-gone"
  );
}
