// The labels through which frameworks and agents exchange information about a task's image.
import type { Labels } from "./types.ts";

/** Task label. If "true", the image's HEALTHCHECK applies unless the task has a health check of its own. */
export const IMAGE_HEALTHCHECK_LABEL = "TEPUI_IMAGE_HEALTHCHECK";

/** Task label. Shortens the grace period to this many seconds if no process is acting on the stop signal by then. */
export const UNHANDLED_SIGNAL_LABEL = "TEPUI_UNHANDLED_SIGNAL_GRACE_SECONDS";

/**
 * Task label. If "true", the task runs the image that its tag means now. If the registry does not say, the task runs its
 * reference as written, which may have a digest.
 */
export const RESOLVE_TAG_LABEL = "tepui.image.resolve";

/** Status label: "true" if the registry did not resolve the tag, so that the image may be outdated. */
export const UNRESOLVED_STATUS_LABEL = "tepui.image.unresolved";

/** Status label: the digest of the container's image. Absent for an OCI archive. */
export const DIGEST_STATUS_LABEL = "tepui.image.digest";

/** Status label: "true" if the agent runs the image's HEALTHCHECK, so that the task is not ready until it is healthy. */
export const HEALTHCHECK_STATUS_LABEL = "tepui.image.healthcheck";

export function resolvesTag(task: { readonly labels?: Labels }): boolean {
  return labelValue(task, RESOLVE_TAG_LABEL) === "true";
}

/** Returns the value trimmed and in lowercase. */
export function labelValue({ labels }: { readonly labels?: Labels }, key: string): string | undefined {
  return labels?.labels
    ?.findLast((label) => label.key === key)
    ?.value?.trim()
    .toLowerCase();
}
