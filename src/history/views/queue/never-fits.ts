// Lists the waiting work that would not start even in an empty cluster. Services are left to their diagnosis.

import { statedWork } from "../../../explain/queue/agent-reasons.ts";
import { Explainer } from "../../../explain/queue/explainer.ts";
import { visibleDemands } from "../../../explain/queue/report.ts";
import { permanentReasonOf } from "../../../explain/stores/environment.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import { isPending, taskOfRun } from "../../../explain/workloads/job.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import type { ClusterState } from "../../../state/model.ts";
import type { Demand } from "../../../state/scheduling/model.ts";
import { unfilteredState } from "../../../state/visibility/unfiltered.ts";
import { activeRuns } from "../jobs.ts";
import { identify } from "./view.ts";

const NOUNS = { container: "Container", kubernetes: "Kubernetes workload", framework: "Task" } as const;

export function neverFitsProblems(state: ClusterState, inflate: Inflate) {
  const all = [...jobs(state, inflate, new Explainer(state)), ...demands(state, new Explainer(state))];
  return [...new Map(all.map((each) => [each.subject, each])).values()].map(
    ({ subject, reason, ...link }) =>
      ({
        kind: "never-fits",
        severity: "warning",
        text: `${subject} cannot start: ${reason.text}.`,
        ...link,
      }) as const,
  );
}

function* jobs(state: ClusterState, inflate: Inflate, explainer: Explainer) {
  for (const { run } of activeRuns(state, inflate, () => true).filter(isPending)) {
    if (explainer.isExhausted) return;
    const reason = permanentReasonOf(state, taskOfRun(run), explainer);
    if (reason !== undefined)
      yield { subject: `Job ${jobName(run.jobId)}`, reason, view: "jobs", id: run.jobId };
  }
}

function* demands(state: ClusterState, explainer: Explainer) {
  const whole = unfilteredState(state);
  for (const frameworkId of whole.preemption.statements.keys())
    for (const demand of visibleDemands(state, frameworkId)) {
      const { kind, name } = identify(state, frameworkId, demand);
      if (kind === "service" || kind === "job" || explainer.isExhausted) break;
      const reason = explainer.permanentReason(
        statedWork(whole, frameworkId, kind === "kubernetes" ? onAnyNode(demand) : demand),
      );
      if (reason !== undefined) yield { subject: `${NOUNS[kind]} ${name}`, reason, view: "why" };
    }
}

/** A pod's demand may name only the running nodes, although the cluster can start another. */
function onAnyNode({ agentIds: _, ...demand }: Demand): Demand {
  const namesNodes = demand.constraints?.flat().every(({ selector }) => selector.kind === "hostname");
  return namesNodes ? { ...demand, constraints: null } : demand;
}
