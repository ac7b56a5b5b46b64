// Applies a version's image policy to a TaskInfo: the pinned digest or a forced pull, and the defaults of new services.

import { IMAGE_HEALTHCHECK_LABEL, UNHANDLED_SIGNAL_LABEL } from "../../../../contract/image-labels.ts";
import { labelTextsOf, readLabel } from "../../../../contract/labels.ts";
import type { ContainerInfo, TaskInfo } from "../../../../contract/types.ts";
import { IMAGE_KILL_GRACE_SECONDS, KILL_GRACE_SECONDS_DEFAULT } from "../../core/limits.ts";
import { healthChecksOf } from "../../core/run-spec.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import type { ImagePolicy, RunSpec } from "../../model.ts";

const NS_PER_SECOND = 1_000_000_000n;

export function applyImagePolicy(spec: RunSpec, task: TaskInfo): TaskInfo {
  const { container } = task;
  const name = container?.docker?.image ?? container?.mesos?.image?.docker?.name;
  const policy = spec.imagePolicy ?? {};
  if (container === undefined || name === undefined) return task;
  const isNew = policy.hasImageDefaults === true;
  const hasDefaultGrace = isNew && container.type === "DOCKER" && task.kill_policy === undefined;
  const hasOwnTimeout = readLabel(labelTextsOf(task), UNHANDLED_SIGNAL_LABEL) !== undefined;
  const labels = [
    ...(task.labels?.labels ?? []).filter(({ key }) => key !== IMAGE_HEALTHCHECK_LABEL),
    ...(usesImageCheck(spec, task, isNew) ? [{ key: IMAGE_HEALTHCHECK_LABEL, value: "true" }] : []),
    // A program that does not handle the signal stops as quickly as with Mesos' default.
    ...(hasDefaultGrace && !hasOwnTimeout
      ? [{ key: UNHANDLED_SIGNAL_LABEL, value: `${KILL_GRACE_SECONDS_DEFAULT}` }]
      : []),
  ];
  const grace_period = { nanoseconds: BigInt(IMAGE_KILL_GRACE_SECONDS) * NS_PER_SECOND };
  return {
    ...task,
    container: withImage(container, name, policy),
    ...(labels.length === 0 ? {} : { labels: { labels } }),
    ...(hasDefaultGrace ? { kill_policy: { grace_period } } : {}),
  };
}

/** The agent does not see the health checks that the scheduler runs, so it cannot tell that they take precedence. */
function usesImageCheck(spec: RunSpec, task: TaskInfo, isNew: boolean): boolean {
  if (healthChecksOf(spec).length > 0 || task.health_check !== undefined) return false;
  const ofService = settingsOf(spec).usesImageCheck;
  return readLabel(labelTextsOf(task), IMAGE_HEALTHCHECK_LABEL) ?? ofService ?? isNew;
}

export function pinnedReference(name: string, { digests }: ImagePolicy = {}): string {
  const digest = digests?.[name];
  return typeof digest === "string" ? `${name}@${digest}` : name;
}

function withImage(container: ContainerInfo, name: string, policy: ImagePolicy): ContainerInfo {
  const reference = pinnedReference(name, policy);
  const isPinned = reference !== name;
  if (!isPinned && policy.pulls !== true) return container;
  const { docker, mesos } = container;
  if (docker !== undefined) {
    return {
      ...container,
      docker: { ...docker, image: reference, ...(isPinned ? {} : { force_pull_image: true }) },
    };
  }
  const named = {
    ...mesos?.image,
    type: "DOCKER",
    docker: { ...mesos?.image?.docker, name: reference },
  } as const;
  return { ...container, mesos: { image: isPinned ? named : { ...named, cached: false } } };
}
