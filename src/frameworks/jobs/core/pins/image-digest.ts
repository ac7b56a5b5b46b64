// Pins a run to the first digest that one of its tasks reports. Launches do not wait for it, so a task may start with
// another one: if the tag moves at that moment, or if the registry is down and the agents have different copies. Such a task
// may have done some of its work, so it fails, and only the restart policy repeats it.

import {
  DIGEST_STATUS_LABEL,
  labelValue,
  UNRESOLVED_STATUS_LABEL,
} from "../../../../contract/image-labels.ts";
import { readLabel } from "../../../../contract/labels.ts";
import type { TaskStatus } from "../../../../contract/types.ts";
import { skipAt } from "../../../../kernel/declarations/skips.ts";
import { isTag } from "../../../shared/tasks/image-pin.ts";
import type { JobDefinition, RunSpec } from "../../definitions/types.ts";
import type { Run, RunState } from "../model.ts";
import { recordRunSkip } from "../skips.ts";
import { jobOf, type Step, saveRun } from "../step.ts";

export function imageOf({ docker, ucr }: RunSpec): string | undefined {
  return docker?.image ?? ucr?.image.id;
}

export function pinsImage({ state }: Step, run: Run): boolean {
  return readLabel(jobOf(state, run)?.definition.labels, "TEPUI_PIN_IMAGE") !== false;
}

/** @returns false if the task runs another digest than its run */
export function acceptDigest(step: Step, runState: RunState, status: TaskStatus): boolean {
  const { run } = runState;
  const digest = labelValue(status, DIGEST_STATUS_LABEL);
  const image = imageOf(run.work);
  if (digest === undefined || image === undefined || !isTag(image) || !pinsImage(step, run)) return true;
  if (run.imageDigest !== undefined) return run.imageDigest === digest;
  saveRun(step, runState, { ...run, imageDigest: digest });
  if (labelValue(status, UNRESOLVED_STATUS_LABEL) === "true")
    recordRunSkip(step, run, skipAt(step.wallMs, "registry-unavailable", image));
  return true;
}

/** The terminal status of a task with another digest. It fails even if it has finished before the kill. */
export function asMismatch(status: TaskStatus, { imageDigest }: Run): TaskStatus {
  const digest = labelValue(status, DIGEST_STATUS_LABEL);
  const message = `the task started with the image ${digest}, but its run is pinned to ${imageDigest}`;
  return { ...status, state: status.state === "TASK_FINISHED" ? "TASK_FAILED" : status.state, message };
}

/** A retry resolves the tag again, so that it runs a fix, unless the run keeps a task of the old image. */
export function digestAfterRetry({ run, tasks }: RunState, work: RunSpec): Pick<Run, "imageDigest"> {
  const { imageDigest } = run;
  const keepsTask = tasks.values().some(({ phase }) => phase === "live" || phase === "succeeded");
  return imageDigest !== undefined && keepsTask && imageOf(work) === imageOf(run.work) ? { imageDigest } : {};
}

/** A run starts with the digest of its job's release, so that it has the same image as the release's services. */
export function initialDigest({ pinnedImage, run }: JobDefinition): Pick<Run, "imageDigest"> {
  return pinnedImage !== undefined && pinnedImage.name === imageOf(run)
    ? { imageDigest: pinnedImage.digest }
    : {};
}
