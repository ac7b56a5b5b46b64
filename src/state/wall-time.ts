// Converts cluster times to wall-clock times for display, using the offset between the two clocks at the latest entry.
import type { AgentVerdict, Explanation } from "../allocator/index.ts";
import type { Millis } from "../kernel/ids.ts";
import type { ClusterState } from "./model.ts";

type Clocks = Pick<ClusterState, "time" | "wall">;

/** @param clusterTime "never" is returned unchanged */
export function toWallTime({ time, wall }: Clocks, clusterTime: Millis): Millis {
  return clusterTime >= Number.MAX_SAFE_INTEGER ? clusterTime : ((clusterTime + wall - time) as Millis);
}

/** Converts the filter expiry times and the roles' wait times. */
export function explanationInWallTime(
  clocks: Clocks,
  { roles, agents }: Explanation,
): Pick<Explanation, "roles" | "agents"> {
  return {
    roles: roles.map((role) => {
      if (role.waiting === undefined) return role;
      const { since, seesAllFrom } = role.waiting;
      return {
        ...role,
        waiting: { since: toWallTime(clocks, since), seesAllFrom: toWallTime(clocks, seesAllFrom) },
      };
    }),
    agents: agents.map((agent) => ({ ...agent, verdict: verdictInWallTime(clocks, agent.verdict) })),
  };
}

type Verdict = AgentVerdict["verdict"];
type Rejections = Extract<Verdict, { readonly kind: "refused" }>["reasons"];

function verdictInWallTime(clocks: Clocks, verdict: Verdict): Verdict {
  if (verdict.kind === "refused")
    return { ...verdict, reasons: rejectionsInWallTime(clocks, verdict.reasons) };
  return verdict.kind === "closed" ? { ...verdict, own: rejectionsInWallTime(clocks, verdict.own) } : verdict;
}

function rejectionsInWallTime(clocks: Clocks, rejections: Rejections): Rejections {
  return rejections.map((rejection) => {
    const { reason } = rejection;
    if (reason.kind !== "filter") return rejection;
    const filter = { ...reason.filter, until: toWallTime(clocks, reason.filter.until) };
    return { ...rejection, reason: { ...reason, filter } };
  });
}
