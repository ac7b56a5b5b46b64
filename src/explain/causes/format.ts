// Formats a diagnosis. Reports include this text, so that the CLI, the debugger and the web UI show the same wording.

import { canaryLines } from "../../frameworks/services/canary-status.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { formatSize } from "../../kernel/volumes/backup-texts.ts";
import { absenceText } from "../../placement/reason.ts";
import { timeText } from "../../placement/refusal-text.ts";
import { type Cause, type Diagnosis, type FailureCause, isPrimary } from "./model.ts";

export type DescribedCause = Cause & { readonly label: string; readonly text: string };

export interface DiagnosisReport extends Diagnosis {
  readonly summary: string;
  readonly causes: readonly DescribedCause[];
}

const LABELS: Readonly<Record<Cause["kind"], string>> = {
  "crash-loop": "crash loop",
  "image-pull": "image pull failed",
  "launch-failure": "launch failed",
  "health-check": "health check",
  "readiness-check": "not ready",
  "agent-unreachable": "agent unreachable",
  "volume-agent-absent": "volume unavailable",
  "named-volume": "volume",
  "run-failed": "last run failed",
  "container-state": "state",
  dependency: "waiting for a dependency",
  predecessor: "waiting for a dependency",
  "on-hold": "on hold",
  starting: "starting",
  stopping: "stopping",
  "claim-conflict": "conflict",
  draining: "drain",
  "update-held": "update held back",
  "unreadable-record": "unreadable record",
  quota: "quota",
  constraint: "constraint",
  port: "port unavailable",
  network: "network unavailable",
  "insufficient-resources": "insufficient resources",
  "gang-too-large": "cannot start",
  "gang-over-limit": "cannot start",
  architecture: "CPU architecture",
  "agent-excluded": "agent excluded",
  "offers-declined": "offers declined",
  queue: "queue",
  preemption: "preemption",
  preempted: "preempted",
  held: "resources held",
  "held-for-restart": "resources held",
  "no-agents": "no agents",
  "scheduler-disconnected": "scheduler disconnected",
  "waiting-for-offer": "waiting for an offer",
};

const KIND_NAMES = {
  service: "Service",
  job: "Job",
  container: "Container",
  kubernetes: "Kubernetes cluster",
} as const;

export function describeDiagnosis(diagnosis: Diagnosis): DiagnosisReport {
  const { kind, name, wanted, running, run, stopMessage } = diagnosis;
  const exit = formatExit(diagnosis);
  const causes = diagnosis.causes.map((cause) => ({
    ...cause,
    label: isAtLimit(cause) ? "waiting at a limit" : LABELS[cause.kind],
    text: formatCause(cause) + (cause.kind === "run-failed" && run === undefined ? exit : ""),
  }));
  const counts = stopMessage ?? run?.outcome ?? formatCounts(running, wanted);
  const subject = run === undefined ? KIND_NAMES[kind] : `Run ${run.id} of`;
  // The diagnosis of a Kubernetes cluster has only skips.
  const verdict =
    causes.length === 0 && kind !== "kubernetes" && stopMessage === undefined ? ", no problem found" : "";
  return {
    ...diagnosis,
    causes,
    summary: `${subject} ${kind === "job" ? jobName(name) : name}: ${counts}${verdict}${run === undefined ? "" : exit}.`,
  };
}

/** The masters have refused the launch for the namespace's number of tasks, addresses or ports, and it is repeated. */
export function isAtLimit(cause: Cause): boolean {
  return cause.kind === "launch-failure" && cause.cause === "namespace-limit";
}

/** A rolling update can run more instances than desired. */
function formatCounts(running: number, desired: number | null): string {
  if (desired === null) return `${running} running`;
  return running > desired ? `${running} running, ${desired} desired` : `${running} of ${desired} running`;
}

/** The label for text output. JSON keeps the label "health check" for compatibility. */
export function displayLabel({ kind, label }: DescribedCause): string {
  return kind === "health-check" ? "unhealthy" : label;
}

/** The cause that a list of waiting work shows. */
export function decidingCause(causes: readonly DescribedCause[]): DescribedCause | undefined {
  return causes.find(isAtLimit) ?? causes.find((each) => "remedy" in each) ?? causes[0];
}

export function causeLine(cause: DescribedCause): string {
  return `${displayLabel(cause)}: ${cause.text}`;
}

export function reportLines({
  summary,
  causes,
  canaries,
  autoscaling = [],
  skips = [],
}: DiagnosisReport): readonly string[] {
  return [
    summary,
    ...causes
      .filter(isPrimary)
      .flatMap((cause) => [
        `  ${causeLine(cause)}`,
        ...("details" in cause ? cause.details : []).map((detail) => `    ${detail}`),
      ]),
    ...skips.map(({ text }) => `  ${text}`),
    ...autoscaling.map((line) => `  autoscaling: ${line}`),
    ...(canaries === undefined ? [] : canaryLines(canaries)),
  ];
}

function formatCause(cause: Cause): string {
  if ("text" in cause) return cause.text;
  switch (cause.kind) {
    case "crash-loop":
    case "image-pull":
    case "launch-failure":
      return isAtLimit(cause) ? cause.message : formatFailure(cause);
    case "health-check":
      if (cause.message === null) return `${cause.check} has not passed yet`;
      return `${cause.check} fails: ${cause.message}${cause.restarts === 0 ? "" : `; ${formatRestarts(cause.restarts)}`}`;
    case "readiness-check":
      return `the readiness check ${cause.check} has not passed`;
    case "agent-unreachable":
      return `${absenceText(cause.agent)}; the state of its tasks is unknown`;
    case "volume-agent-absent":
      return `${absenceText(cause.agent)}, and it holds the volume`;
    case "named-volume":
      return cause.reason;
    case "claim-conflict":
    case "update-held":
    case "draining":
    case "unreadable-record":
    case "on-hold":
    case "predecessor":
    case "container-state":
      return cause.message;
    case "run-failed":
      return `${cause.runId}: ${cause.message}`;
    case "dependency":
      return `the deployment waits for ${cause.services.join(", ")} before it deploys this service`;
    case "starting":
      return `${cause.count} launching: the agent prepares the sandbox, with any image and artifacts`;
    case "stopping":
      return `${cause.count} must stop before the replacements start`;
    case "offers-declined":
      return cause.reasons.join(", ");
    case "preempted":
      return `${cause.taskId} ${cause.message}`;
    case "scheduler-disconnected":
      return "the scheduler is not connected to the masters; check that tepui services is running";
    case "waiting-for-offer":
      return "the resources have not been offered to the scheduler yet";
  }
}

function formatFailure({ message, restarts, nextAttemptAt, task, earlierHosts }: FailureCause): string {
  const next = nextAttemptAt === null ? "" : `; next attempt at ${timeText(nextAttemptAt)}`;
  const earlier = earlierHosts === undefined ? "" : `; earlier failures on ${earlierHosts.join(", ")}`;
  return `${message} (on ${task.host}${earlier}); ${formatRestarts(restarts)}${next}`;
}

function formatRestarts(restarts: number): string {
  return restarts === 1 ? "1 restart" : `${restarts} restarts`;
}

function formatExit({ exit: { exitCode, peakMemoryBytes } = {} }: Diagnosis): string {
  const parts = [
    ...(exitCode === undefined ? [] : [`exit code ${exitCode}`]),
    ...(peakMemoryBytes === undefined ? [] : [`peak memory ${formatSize(peakMemoryBytes)}`]),
  ];
  return parts.length === 0 ? "" : ` (${parts.join(", ")})`;
}
