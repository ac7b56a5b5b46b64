// The table from causes to text, for `tepui why`, `tepui events` and the web UI.

import { shownName } from "../../kernel/agents/name.ts";
import type { EndCode } from "../../kernel/declarations/end-code.ts";
import { isKillCause, type KillCause, killSummary } from "../../kernel/declarations/kill-cause.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { PLACEHOLDER } from "../../kernel/text/placeholder.ts";
import { absenceText, type WaitReason } from "../../placement/reason.ts";
import { timeText } from "../../placement/refusal-text.ts";
import { type Cause, type FailureCause, isAtLimit } from "./model.ts";

type Unworded = Exclude<Cause, WaitReason>;

/** A `WaitReason` has its sentence from the check that decided, so a kind that is always one needs only a label. */
type Row<Kind> = Kind extends Unworded["kind"]
  ? readonly [label: string, text: (cause: Unworded & { readonly kind: Kind }) => string]
  : readonly [label: string];

/** Why a workload does not run as defined. */
const CAUSES: { readonly [Kind in Cause["kind"]]: Row<Kind> } = {
  "crash-loop": ["crash loop", failureText],
  "image-pull": ["image pull failed", failureText],
  "launch-failure": ["launch failed", failureText],
  "health-check": ["health check", healthText],
  "readiness-check": ["not ready", ({ check }) => `the readiness check ${check} has not passed`],
  "agent-unreachable": [
    "agent unreachable",
    ({ agent }) => `${absenceText(agent)}; the state of its tasks is unknown`,
  ],
  "volume-agent-absent": [
    "volume unavailable",
    ({ agent, advice }) => `${absenceText(agent)}, and it holds the volume${advice ? `. ${advice}` : ""}`,
  ],
  "oom-kill": [
    "out of memory",
    ({ count, host }) =>
      `the kernel has killed ${count === 1 ? "1 process" : `${count} processes`} of a task that still runs (on ${host})`,
  ],
  "named-volume": ["volume", ({ reason }) => reason],
  "run-failed": ["last run failed", ({ runId, message }) => `${runId}: ${message}`],
  "container-state": ["state", ownMessage],
  dependency: [
    "waiting for a dependency",
    ({ services }) => `the deployment waits for ${services.join(", ")} before it deploys this service`,
  ],
  predecessor: ["waiting for a dependency", ownMessage],
  "on-hold": ["on hold", ownMessage],
  "share-unresponsive": ["server not responding", ownMessage],
  starting: [
    "starting",
    ({ count }) => `${count} launching: the agent prepares the sandbox, with any image and artifacts`,
  ],
  stopping: ["stopping", ({ count }) => `${count} must stop before the replacements start`],
  "claim-conflict": ["conflict", ownMessage],
  route: ["route", ownMessage],
  certificate: ["certificate", ownMessage],
  proxy: ["proxy", ownMessage],
  draining: ["drain", ownMessage],
  "update-held": ["update held back", ({ message }) => recordedText(message)],
  "update-blocked": ["update blocked", ownMessage],
  release: ["release step", ownMessage],
  "unreadable-record": ["unreadable record", ownMessage],
  "offers-declined": ["offers declined", ({ reasons }) => reasons.join(", ")],
  preempted: ["preempted", ({ taskId, message }) => `${taskId} ${message}`],
  "scheduler-disconnected": [
    "scheduler disconnected",
    () => "the scheduler is not connected to the masters; check that tepui services is running",
  ],
  "waiting-for-offer": [
    "waiting for an offer",
    () => "the resources have not been offered to the scheduler yet",
  ],
  quota: ["quota"],
  constraint: ["constraint"],
  port: ["port unavailable"],
  network: ["network unavailable"],
  "insufficient-resources": ["insufficient resources"],
  "gang-too-large": ["cannot start"],
  "gang-over-limit": ["cannot start"],
  architecture: ["CPU architecture"],
  "agent-excluded": ["agent excluded"],
  queue: ["queue"],
  pool: ["pool"],
  revocable: ["revocable resources"],
  preemption: ["preemption"],
  held: ["resources held"],
  "held-for-restart": ["resources held"],
  "no-agents": ["no agents"],
};

/** Why something ended. The kernel words the causes of kills, because the descriptions of events need them too. */
const ENDS: Readonly<Record<Exclude<EndCode, KillCause>, string>> = {
  unavailable: "container runtime unavailable",
  "image-not-found": "image not found",
  "image-unusable": "image unusable",
  "wrong-architecture": "image built for another CPU architecture",
  "fetch-failed": "artifact download failed",
  "unknown-user": "unknown user",
  "command-not-found": "command not found or not executable",
  "volume-unavailable": "volume unavailable",
  "layer-missing": "writable layer missing",
  "gpu-unavailable": "GPU unavailable",
  "launch-failed": "launch failed",
  "launch-rejected": "launch rejected",
  exited: "command exited",
  signaled: "terminated by a signal",
  killed: "killed",
  "volume-moved": "volume moved",
  revoked: "evicted from revocable resources",
  "agent-drained": "agent drained",
  "volume-full": "failed while a volume was full",
  "process-limit": "failed after reaching its process limit",
  "secret-unavailable": "secret unavailable",
  "workload-policy": "refused by the workload policy",
  "namespace-limit": "namespace limit reached",
  "input-unsupported": "standard input not supported by the agent",
  "lost-in-restore": "lost in a restore",
  "task-lost": "task lost",
  "launch-deadline": "no task launched before the deadline",
  "predecessor-failed": "a run that it waited for did not succeed",
};

export function describeCause(cause: Cause): { readonly label: string; readonly text: string } {
  // The compiler cannot see that the kind has selected the function.
  const [label, format] = CAUSES[cause.kind] as readonly [string, (cause: Cause) => string];
  return {
    label: isAtLimit(cause) ? "waiting at a limit" : label,
    text: "text" in cause ? cause.text : format(cause),
  };
}

/** A few words. A code of a later release stands for itself. */
export function endText(code: EndCode): string {
  return isKillCause(code) ? killSummary(code) : (ENDS[code] ?? code);
}

/** Returns a recorded message. Where a bundle has redacted it, the text of its code takes its place. */
export function recordedText(message: string, code?: EndCode): string {
  return message.replace(PLACEHOLDER, () => (code === undefined ? "(message redacted)" : endText(code)));
}

/** Follows the name of a task or of its workload. */
export function idleGpusText(agent: string, count: number): string {
  return `has left ${formatCount(count, "GPU")} on ${agent} idle for over an hour`;
}

function ownMessage({ message }: { readonly message: string }): string {
  return message;
}

function failureText(cause: FailureCause): string {
  const { message, restarts, nextAttemptAt, task, earlierHosts } = cause;
  if (isAtLimit(cause)) return message;
  const next = nextAttemptAt === null ? "" : `; next attempt at ${timeText(nextAttemptAt)}`;
  const earlier = earlierHosts === undefined ? "" : `; earlier failures on ${earlierHosts.join(", ")}`;
  return `${message} (on ${shownName(task)}${earlier}); ${formatCount(restarts, "restart")}${next}`;
}

function healthText({ check, message, restarts }: Extract<Cause, { kind: "health-check" }>): string {
  if (message === null) return `${check} has not passed yet`;
  return `${check} fails: ${recordedText(message)}${restarts === 0 ? "" : `; ${formatCount(restarts, "restart")}`}`;
}
