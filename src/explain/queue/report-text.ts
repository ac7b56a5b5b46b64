// The wording of preemption reports. Reports include it, so that the CLI and the web UI show the same text.
import { shownName } from "../../kernel/agents/name.ts";
import { type Explanation, sentenceOf, timeText } from "../../placement/refusal-text.ts";
import type { Protection } from "../../state/scheduling/model.ts";
import type {
  DemandReport,
  ProgressReport,
  VerdictReport,
  VictimReport,
  VictimsReport,
} from "./report-model.ts";

const PROTECTIONS: Readonly<Record<Protection, string>> = {
  guarantee: "their role's guarantee",
  budget: "the healthy minimum of their service",
  share: "their role's fair share",
  policy:
    "the namespace's policy (a priority only orders the queue until a cluster operator allows the rule priority-preemption)",
  "time-limit": "their time limit (fair share lets them finish)",
  "lost-work": "the work that they have lost to earlier preemptions",
};

export function progressesText({
  preemptions,
  preemptionCount,
}: Pick<DemandReport, "preemptions" | "preemptionCount">): string {
  const more = preemptionCount - preemptions.length;
  return [
    ...preemptions.map(progressText),
    ...(more > 0 ? [`${more} more preemptions are in progress`] : []),
  ].join("; ");
}

export function verdictText(
  verdict: Exclude<VerdictReport, { readonly kind: "in-progress" }>,
  role: string,
): string {
  switch (verdict.kind) {
    case "revocable":
      return "nothing is preempted or held for a revocable task";
    case "preemption-off":
      return "no task is preempted for it, because the masters run without --preemption";
    case "backs-off":
      return `${backoffCause(verdict)}; the next one can start at ${timeText(verdict.until)}`;
    case "fits":
      return `no preemption is needed, because it fits on ${shownName(verdict)}`;
    case "preempts":
      return `the master is about to preempt ${victimsText(verdict)} on ${shownName(verdict)}`;
    case "fits-no-agent":
      return "preemption cannot help, because it fits on no eligible agent, even an empty one";
    case "at-limit":
      return `no task is preempted for it, because role ${verdict.role} would exceed its limit for ${verdict.resource}`;
    case "cannot-borrow":
      return sentenceOf(borrowingExplanation(verdict.resource, role));
    case "not-entitled":
      return `no task is preempted for it: it does not fit within a guarantee of role ${role}, the role has at least half of its fair share, and no task in the role has a lower priority`;
    case "no-victims":
      return verdict.protectedBy.length === 0
        ? "no task is preempted for it, because the preemptible tasks would not free enough"
        : `no task is preempted for it, because the tasks that would make room are protected by ${verdict.protectedBy.map((each) => PROTECTIONS[each]).join(" or ")}`;
  }
}

function backoffCause({ cause, failures }: Extract<VerdictReport, { readonly kind: "backs-off" }>): string {
  if (cause === undefined) return "its framework launched nothing after the last preemption";
  return `backing off, because its launch failed after the last ${failures === 1 ? "preemption" : `${failures} preemptions`}`;
}

function progressText(progress: ProgressReport): string {
  const { phase, until, taskIds, otherTasks } = progress;
  const agent = shownName(progress);
  if (phase === "holding") return `resources on ${agent} are held for it until ${timeText(until)}`;
  if (taskIds.length + otherTasks === 0) return `waiting for preempted tasks on ${agent} to terminate`;
  return phase === "notice"
    ? `preempting ${victimsText(progress)} on ${agent}; the notice ends at ${timeText(until)}`
    : `killed ${victimsText(progress)} on ${agent}; waiting for termination until ${timeText(until)} at the latest`;
}

function victimsText({ taskIds, otherTasks }: VictimsReport): string {
  const others = otherTasks === 0 ? [] : [`${otherTasks} other ${otherTasks === 1 ? "task" : "tasks"}`];
  return (
    [...(taskIds.length === 0 ? [] : [taskIds.join(", ")]), ...others].join(" and ") || "no further tasks"
  );
}

/** A predicate for the task: "is being preempted for …", "was preempted for …". */
export function victimText({ at, killAt, text }: Pick<VictimReport, "at" | "killAt" | "text">): string {
  return killAt === null
    ? `was ${text} (${timeText(at)})`
    : `is being ${text}; the notice ends at ${timeText(killAt)}`;
}

export function borrowingExplanation(resource: string, role: string): Explanation {
  return {
    cause: `the free ${resource} resource is guaranteed to other roles, and only preemptible tasks can borrow it`,
    remedy: `raise the guarantee of role ${role}, or lower the service's healthy minimum (--min-healthy)`,
  };
}
