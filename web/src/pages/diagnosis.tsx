// Explains why a service or job is not running, and shows its last failure. The master supplies the diagnosis.

import { displayLabel } from "../../../src/explain/causes/label.ts";
import { useView } from "../api/history.ts";
import type { View } from "../api/views.ts";
import { formatCause } from "../format.ts";
import { CheckOutput } from "../logs/check-output.tsx";
import { LastFailure } from "../logs/last-failure.tsx";
import { useWorkloadTasks, type WorkloadTask } from "../logs/workload-tasks.ts";
import { useUiLocation } from "../navigation.ts";
import { isRecording } from "../recording.ts";
import { RegressionCard } from "./regression.tsx";

type Described = Diagnosis["causes"][number];
/** The type of a field in the kinds of causes that have it. */
type Field<Name extends string, Each = Described> = Each extends unknown ? Each[Name & keyof Each] : never;
/** The page adds kinds of its own, and reads these fields whatever the kind. */
type Cause = Record<"kind" | "label" | "text", string> & {
  readonly [Name in
    | "details"
    | "isSecondary"
    | "task"
    | "taskId"
    | "message"
    | "runId"
    | "restarts"]?: Field<Name>;
};

export type Diagnosis = View<"diagnoses">["diagnoses"][number];

/** @param name a job ID, or a service ID, which starts with a slash */
export function DiagnosisNotices({ name }: { readonly name: string }) {
  const { data } = useView("diagnoses", { search: name });
  const workload = useWorkloadTasks(name).data;
  const kind = name.startsWith("/") ? "service" : "job";
  const {
    causes = [],
    skips,
    notSpread,
    idleGpus,
    olderSecrets = [],
  } = data?.diagnoses.find((diagnosis) => diagnosis.kind === kind) ?? {};
  const failed = workload?.lastFailure ?? null;
  const explained: Cause | undefined =
    failed === null ? undefined : causes.find((cause) => isExplainedBy(cause, failed));
  const { at } = useUiLocation();
  const checkedId = causes.find((cause) => cause.kind === "health-check")?.taskId;
  const checked = workload?.tasks.find(({ id }) => id === checkedId);
  return (
    <>
      <CauseNotices causes={causes.filter((cause) => cause !== explained)} />
      {notSpread !== undefined && (
        <CauseNotices causes={[{ kind: "not-spread", label: "not spread", text: notSpread }]} />
      )}
      {idleGpus !== undefined && (
        <CauseNotices causes={[{ kind: "gpus-idle", label: "idle GPUs", text: idleGpus }]} />
      )}
      <CauseNotices
        causes={olderSecrets.map((text) => ({ kind: "older-secret", label: "older secret", text }))}
      />
      <SkipNotices skips={skips} />
      {failed !== null && (
        <LastFailure
          task={failed}
          startsWithFailed={kind === "job"}
          cause={explained ? { ...explained, label: displayLabel(explained) } : null}
          restarts={explained?.restarts ?? workload?.restarts ?? null}
        />
      )}
      {checked !== undefined && at === "" && !isRecording() && <CheckOutput task={checked} />}
      <WhatChanged name={name} causes={causes} />
    </>
  );
}

export function WhatChanged({ name, causes }: { readonly name: string; readonly causes: readonly Cause[] }) {
  // Every cause that is a failure has a message. The master decides which of them it can compare.
  const kinds = causes.flatMap(({ kind, message }) => (typeof message === "string" ? kind : []));
  return kinds.length > 0 && <RegressionCard key={`${name} ${kinds}`} subject={name} />;
}

export function CauseNotices({ causes }: { readonly causes: readonly Cause[] }) {
  return causes
    .filter(({ isSecondary }) => isSecondary !== true)
    .map((cause) => (
      <div className="notice diagnosis" key={`${cause.kind} ${cause.text}`}>
        <strong>{displayLabel(cause)}:</strong> {formatCause(cause.text)}
        <Details lines={cause.details ?? []} />
      </div>
    ));
}

/** What a scheduler or the master has decided not to do. */
export function SkipNotices({ skips = [] }: { readonly skips: Diagnosis["skips"] }) {
  return skips.map(({ text }) => (
    <p className="muted skipped" key={text}>
      {formatCause(text)}.
    </p>
  ));
}

export function Details({ lines }: { readonly lines: readonly string[] }) {
  if (lines.length === 0) return null;
  return (
    <details className="reason-details">
      <summary>Details</summary>
      {lines.map((line) => (
        <p className="sentence" key={line}>
          {formatCause(line)}
        </p>
      ))}
    </details>
  );
}

function isExplainedBy({ kind, task, runId, restarts }: Cause, { id }: WorkloadTask): boolean {
  if (kind === "health-check") return restarts !== 0;
  // The diagnosis and the failure arrive separately, so in a fast crash loop they can name different tasks.
  return runId === undefined ? task !== undefined : id.includes(`_${runId}.`);
}
