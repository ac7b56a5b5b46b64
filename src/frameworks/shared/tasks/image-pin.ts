// Tells an agent which image a tag means. A version of a service and a run of a job are pinned to the first digest that
// one of their tasks reports. Until then, each agent asks the registry whether the tag has moved.

import { isArchivePath } from "../../../contract/container-options/image-reference.ts";
import { RESOLVE_TAG_LABEL } from "../../../contract/image-labels.ts";
import type { ContainerInfo, TaskInfo } from "../../../contract/types.ts";

export interface ImagePin {
  readonly digest?: string | undefined;
  /** Until there is a digest: the one to run if the registry does not respond. The default is the agent's cached image. */
  readonly fallback?: string | undefined;
  /** Until there is a digest, the launch fails if the registry does not respond. */
  readonly pulls?: boolean | undefined;
}

type Task = Pick<TaskInfo, "container" | "labels">;

export function imageNameOf({ container }: Task): string | undefined {
  return container?.docker?.image ?? container?.mesos?.image?.docker?.name;
}

export function isTag(image: string): boolean {
  return !image.includes("@") && !isArchivePath(image);
}

export function withImagePin<Info extends Task>(task: Info, { digest, fallback, pulls }: ImagePin): Info {
  const [{ container }, name] = [task, imageNameOf(task)];
  if (container === undefined || name === undefined) return task;
  if (digest !== undefined) return { ...task, container: withImage(container, `${name}@${digest}`, false) };
  if (pulls === true) return { ...task, container: withImage(container, name, true) };
  if (!isTag(name)) return task;
  // The label makes the agent ask the registry before it runs the fallback.
  return {
    ...task,
    container: fallback === undefined ? container : withImage(container, `${name}@${fallback}`, false),
    labels: { labels: [...(task.labels?.labels ?? []), { key: RESOLVE_TAG_LABEL, value: "true" }] },
  };
}

function withImage(container: ContainerInfo, name: string, isForced: boolean): ContainerInfo {
  const { docker, mesos } = container;
  if (docker !== undefined)
    return { ...container, docker: { ...docker, image: name, ...(isForced && { force_pull_image: true }) } };
  const image = { ...mesos?.image, type: "DOCKER", docker: { ...mesos?.image?.docker, name } } as const;
  return { ...container, mesos: { image: isForced ? { ...image, cached: false } : image } };
}
