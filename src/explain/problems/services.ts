// The problems of services, and of their routes.

import { shownName } from "../../kernel/agents/name.ts";
import { claimConflicts } from "../../state/claims/conflicts.ts";
import type { ClusterState } from "../../state/model.ts";
import type { DescribedCause, DiagnosisReport } from "../causes/format.ts";
import { causeLine } from "../causes/format.ts";
import { isPermanent } from "../causes/model.ts";
import { proxyMessages, siteStatuses } from "../stores/route-causes.ts";
import type { Problem, ProblemKind } from "./problem.ts";
import { problem } from "./problem.ts";

/** Each service has at most one problem: a failure also explains why its deployment is stuck. */
export function serviceProblem(
  diagnosis: DiagnosisReport,
  stuckSince: number | undefined,
): Problem | undefined {
  const { name: id, causes } = diagnosis;
  const fields = { view: "services", id };
  const [failure] = causes.flatMap((cause) => failureOf(diagnosis, cause) ?? []);
  if (failure !== undefined)
    return problem(failure.kind, `Service ${id.slice(1)} ${failure.predicate}`, fields);
  const [first] = causes;
  if (stuckSince !== undefined && first !== undefined && first.kind !== "oom-kill") {
    const text = `The deployment of ${id.slice(1)} is stuck (${causeLine(first)})`;
    return problem("deployment-stuck", text, { id, since: stuckSince });
  }
  const oomKill = causes.find(({ kind }) => kind === "oom-kill");
  return oomKill && problem("oom-kill", `Service ${id.slice(1)} ran ${causeLine(oomKill)}`, fields);
}

function failureOf(
  { name, running, wanted }: DiagnosisReport,
  cause: DescribedCause,
): { readonly kind: ProblemKind; readonly predicate: string } | undefined {
  if (cause.kind === "crash-loop")
    return { kind: "crash-loop", predicate: `is in a crash loop: ${cause.message}` };
  if (cause.kind === "image-pull" || cause.kind === "launch-failure")
    return { kind: "launch-failure", predicate: `cannot launch: ${cause.message}` };
  if (cause.kind === "volume-agent-absent" && cause.agent.state === "unreachable") {
    const predicate = `waits for its volume on the unreachable agent ${shownName(cause.agent)}: see \`tepui why ${name}\``;
    return { kind: "volume-unavailable", predicate };
  }
  if (cause.kind === "agent-excluded" && cause.refusal === "maintenance" && running < (wanted ?? 0))
    return { kind: "in-maintenance", predicate: `waits: ${cause.text}` };
  if (isPermanent(cause))
    return {
      kind: "never-fits",
      predicate: `cannot start${running === 0 ? "" : " another instance"}: ${cause.text}`,
    };
  // Without a message, the check is still in its grace period.
  if (cause.kind === "health-check" && cause.message !== null)
    return { kind: "unhealthy", predicate: `is unhealthy: ${cause.check} fails` };
  return undefined;
}

export function* routeProblems(state: ClusterState): Generator<Problem> {
  for (const { path, message } of claimConflicts(state))
    yield problem("claim-conflict", `${path} competes for traffic: ${message}`);
  const sites = siteStatuses(state);
  if (sites.length > 0)
    for (const message of proxyMessages(state)) yield problem("proxy", `HTTP routing: ${message}`);
  for (const { id, problems } of sites)
    for (const { subject, severity, message } of problems)
      if (severity !== "pending")
        yield problem(subject, `Service ${id.slice(1)}: ${message}`, { severity, id });
}
