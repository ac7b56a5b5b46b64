// Formats a diagnosis. Reports include this text, so that the CLI, the debugger and the web UI show the same wording.

import { canaryLines } from "../../frameworks/services/canary-status.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { formatSize } from "../../kernel/volumes/backup-texts.ts";
import { displayLabel } from "./label.ts";
import { type Cause, type Diagnosis, isAtLimit, isPrimary } from "./model.ts";
import { describeCause } from "./texts.ts";

export type DescribedCause = Cause & { readonly label: string; readonly text: string };

export interface DiagnosisReport extends Diagnosis {
  readonly summary: string;
  readonly causes: readonly DescribedCause[];
}

const KIND_NAMES = {
  service: "Service",
  job: "Job",
  container: "Container",
  kubernetes: "Kubernetes cluster",
} as const;

export function describeDiagnosis(diagnosis: Diagnosis): DiagnosisReport {
  const { kind, name, wanted, running, run, stopMessage, notSpread, idleGpus, olderSecrets } = diagnosis;
  const exit = formatExit(diagnosis);
  const causes = diagnosis.causes.map((cause) => {
    const { label, text } = describeCause(cause);
    return { ...cause, label, text: text + (cause.kind === "run-failed" && run === undefined ? exit : "") };
  });
  const counts = stopMessage ?? run?.outcome ?? formatCounts(running, wanted);
  const subject = run === undefined ? KIND_NAMES[kind] : `Run ${run.id} of`;
  // The diagnosis of a Kubernetes cluster has only skips.
  const verdict =
    causes.length === 0 &&
    kind !== "kubernetes" &&
    (stopMessage ?? notSpread ?? idleGpus ?? olderSecrets) === undefined
      ? ", no problem found"
      : "";
  return {
    ...diagnosis,
    causes,
    summary: `${subject} ${kind === "job" ? jobName(name) : name}: ${counts}${verdict}${run === undefined ? "" : exit}.`,
  };
}

/** A rolling update can run more instances than desired. */
function formatCounts(running: number, desired: number | null): string {
  if (desired === null) return `${running} running`;
  return running > desired ? `${running} running, ${desired} desired` : `${running} of ${desired} running`;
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
  notSpread,
  idleGpus,
  release,
  olderSecrets = [],
}: DiagnosisReport): readonly string[] {
  return [
    summary,
    ...causes
      .filter(isPrimary)
      .flatMap((cause) => [
        `  ${causeLine(cause)}`,
        ...("details" in cause ? cause.details : []).map((detail) => `    ${detail}`),
      ]),
    ...(notSpread === undefined ? [] : [`  not spread: ${notSpread}`]),
    ...(idleGpus === undefined ? [] : [`  idle GPUs: ${idleGpus}`]),
    ...olderSecrets.map((line) => `  older secret: ${line}`),
    ...(release === undefined ? [] : [`  ${release}`]),
    ...skips.map(({ text }) => `  ${text}`),
    ...autoscaling.map((line) => `  autoscaling: ${line}`),
    ...(canaries === undefined ? [] : canaryLines(canaries)),
  ];
}

function formatExit({ exit: { exitCode, peakMemoryBytes } = {} }: Diagnosis): string {
  const parts = [
    ...(exitCode === undefined ? [] : [`exit code ${exitCode}`]),
    ...(peakMemoryBytes === undefined ? [] : [`peak memory ${formatSize(peakMemoryBytes)}`]),
  ];
  return parts.length === 0 ? "" : ` (${parts.join(", ")})`;
}
