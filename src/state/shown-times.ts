// Converts cluster times to wall-clock times for display, using the offset between the two clocks at the latest entry.
import type { AgentVerdict, Explanation } from "../allocator/index.ts";
import type { Millis } from "../kernel/ids.ts";
import type { ClusterState } from "./model.ts";

type Clocks = Pick<ClusterState, "time" | "wall">;

/** @param clusterTime "never" is returned unchanged */
export function shownAt({ time, wall }: Clocks, moment: Millis): Millis {
  return moment >= Number.MAX_SAFE_INTEGER ? moment : ((moment + wall - time) as Millis);
}

/** Converts the filter expiry times and the roles' wait times. */
export function shownExplanation(
  clocks: Clocks,
  { roles, agents }: Explanation,
): Pick<Explanation, "roles" | "agents"> {
  return {
    roles: roles.map((role) => {
      if (role.waiting === undefined) return role;
      const { since, seesAllFrom } = role.waiting;
      return {
        ...role,
        waiting: { since: shownAt(clocks, since), seesAllFrom: shownAt(clocks, seesAllFrom) },
      };
    }),
    agents: agents.map((agent) => ({ ...agent, verdict: shownVerdict(clocks, agent.verdict) })),
  };
}

type Verdict = AgentVerdict["verdict"];
type Refusals = Extract<Verdict, { readonly kind: "refused" }>["reasons"];

function shownVerdict(clocks: Clocks, verdict: Verdict): Verdict {
  if (verdict.kind === "refused") return { ...verdict, reasons: shownRefusals(clocks, verdict.reasons) };
  return verdict.kind === "closed" ? { ...verdict, own: shownRefusals(clocks, verdict.own) } : verdict;
}

function shownRefusals(clocks: Clocks, refusals: Refusals): Refusals {
  return refusals.map((refusal) => {
    const { reason } = refusal;
    if (reason.kind !== "filter") return refusal;
    const filter = { ...reason.filter, until: shownAt(clocks, reason.filter.until) };
    return { ...refusal, reason: { ...reason, filter } };
  });
}
