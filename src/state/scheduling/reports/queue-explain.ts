// The whole reason for a wait: the demand's place in the queue, and the limits that keep it back.
import type { Resources } from "../../../allocator/index.ts";
import type { FrameworkId, Millis, RoleName } from "../../../kernel/ids.ts";
import { shareNote } from "../../../kernel/quota-messages.ts";
import type { ClusterState } from "../../model.ts";
import { countLimitOf, exhaustedLimitOf } from "../../namespaces/launch-limits.ts";
import { findReachedLimit } from "../../namespaces/share.ts";
import { unfilteredState } from "../../visibility/unfiltered.ts";
import type { Demand } from "../model.ts";
import { ANY_TASK, type Waiting } from "../shares/waiting.ts";
import { reportWait } from "./queue-report.ts";
import type { WaitReport } from "./queue-report-model.ts";
import { QueueView } from "./reasons.ts";

/** @param view of the unfiltered state */
export function explainWait(state: ClusterState, view: QueueView, waiting: Waiting): WaitReport {
  const { demand } = waiting;
  const refusal = countLimitOf(unfilteredState(state), demand);
  if (refusal !== null) return { kind: "at-limit", text: refusal };
  const report = reportWait(state, view, waiting);
  if (report.kind === "full" || report.kind === "lasting-tasks") return quotaReport(state, demand) ?? report;
  // Stated demand has room and still waits.
  const isRefused = demand.wait !== undefined && (report.kind === "starting" || report.kind === "backs-off");
  const exhausted = isRefused ? exhaustedLimitOf(unfilteredState(state), demand) : null;
  return exhausted === null ? report : { kind: "at-limit", text: exhausted };
}

function quotaReport(state: ClusterState, { role, resources }: Demand): WaitReport | undefined {
  const reached = findReachedLimit(state, role, resources);
  if (reached === undefined) return undefined;
  const amount = (millis: number) => `${reached.name}:${millis / 1_000}`;
  const text = `role ${reached.role} has ${amount(reached.consumed)} of its limit ${amount(reached.limit)}`;
  return { kind: "at-limit", text: text + shareNote(reached.share) };
}

/** Returns why a new task of the framework would wait, or null if it has room. */
export function explainNewTask(
  state: ClusterState,
  now: Millis,
  frameworkId: FrameworkId,
  task: { readonly role: RoleName; readonly resources: Resources },
): WaitReport | null {
  const view = new QueueView(unfilteredState(state), now);
  const demand = { ...ANY_TASK, ...task, name: "", priority: 0, preemptible: false };
  const report = explainWait(state, view, view.waitingOf(frameworkId, demand));
  return report.kind === "starting" ? null : report;
}
