// Adds the verdict of preemption to the reason for a wait. The verdict costs a search for victims, so it never decides.

import type { FrameworkId, Millis } from "../../kernel/ids.ts";
import { type WaitReasons, withDetail } from "../../placement/reason.ts";
import type { ClusterState } from "../../state/model.ts";
import { findReachedLimit } from "../../state/namespaces/share.ts";
import type { Demand } from "../../state/scheduling/model.ts";
import { moveCreditOf } from "../../state/scheduling/restarts/moves.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { explainDemand } from "./explain.ts";
import { Explainer, preemptionReason } from "./explainer.ts";
import { reportProgress, reportVerdict } from "./report.ts";
import type { DemandReport, VerdictReport } from "./report-model.ts";
import { progressesText, verdictText } from "./report-text.ts";

export function reportDemand(
  state: ClusterState,
  now: Millis,
  frameworkId: FrameworkId,
  demand: Demand,
): DemandReport {
  const { name, role, resources, count, priority, agentId, excludedAgentIds } = demand;
  const verdict = verdictOn(state, now, frameworkId, demand);
  const progress = reportProgress(state, demand);
  const { reasons, wait } = new Explainer(state, now).explainDemand(frameworkId, demand);
  const limit = findReachedLimit(
    state,
    role,
    resources,
    moveCreditOf(unfilteredState(state), frameworkId, demand),
  );
  const kept = reasons.find((each) => each.kind === "agent-excluded");
  const isQueued = wait.gang !== undefined || ["holding", "held", "behind"].includes(wait.kind);
  const texts = [progressesText(progress), verdict.kind === "in-progress" ? "" : verdictText(verdict, role)];
  return {
    name,
    role,
    resources,
    count,
    priority,
    ...progress,
    verdict,
    ...(limit && { limit }),
    ...(kept?.refusal === "gpu-reserve" && progress.preemptionCount === 0 && { keptForGpusOn: kept.host }),
    ...(agentId !== null && { agentId }),
    ...(excludedAgentIds.length > 0 && { excludedAgentIds }),
    text: texts.filter(Boolean).join("; for the next task, "),
    ...(isQueued && demand.wait !== undefined && { queue: wait }),
    reason: withVerdict(reasons, role, () => verdict)[0],
  };
}

export function verdictOn(
  state: ClusterState,
  now: Millis,
  frameworkId: FrameworkId,
  demand: Demand,
): VerdictReport {
  return reportVerdict(state, explainDemand(unfilteredState(state), frameworkId, demand, now));
}

/** The reason tells as much as these. */
const REDUNDANT: readonly VerdictReport["kind"][] = ["fits", "fits-no-agent", "at-limit", "revocable"];

/** @param find called only if preempting other tasks could remove the cause */
export function withVerdict(
  reasons: WaitReasons,
  role: string,
  find: () => VerdictReport | undefined,
): WaitReasons {
  const [first] = reasons;
  const lacksRoom =
    ["insufficient-resources", "port", "queue", "held"].includes(first.kind) ||
    (first.kind === "quota" && first.quota.kind === "guarantee");
  const verdict = lacksRoom && !first.isPermanent ? find() : undefined;
  if (verdict === undefined || verdict.kind === "in-progress" || REDUNDANT.includes(verdict.kind))
    return reasons;
  return withDetail(reasons, preemptionReason(verdict.kind, verdictText(verdict, role)));
}
