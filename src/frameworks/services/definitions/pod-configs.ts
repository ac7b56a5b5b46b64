// The config files of a pod's containers.
import type { ConfigFile } from "../../shared/definitions/types.ts";
import type { Pod, PodContainer } from "./types.ts";

export function configsOfContainer(pod: Pod, container: PodContainer): readonly ConfigFile[] {
  return [...(container.configs ?? []), ...(pod.configs ?? [])];
}
