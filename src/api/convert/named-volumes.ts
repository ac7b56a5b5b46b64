// Converts the named volumes of a task's containers to the input of `decide`.
import {
  RBD_SIZE_MB_DEFAULT,
  VOLUME_SIZE_MB_DEFAULT,
  VOLUMES_PER_TASK_MAX,
  volumeRequests,
} from "../../contract/named-volumes.ts";
import type { ContainerInfo } from "../../contract/types.ts";
import type { VolumeSpec } from "../../state/named-volumes/types.ts";

interface TaskVolumes {
  /** Omitted if there are none. */
  readonly volumes?: readonly VolumeSpec[];
  readonly error?: string;
}

const NONE: TaskVolumes = {};

/**
 * @param containers the containers that the agent starts for the task
 * @param linked see `linkedVolumes`
 */
export function taskVolumes(
  containers: readonly (ContainerInfo | undefined)[],
  linked?: ContainerInfo,
): TaskVolumes {
  const volumes: VolumeSpec[] = [];
  for (const container of [...containers, linked]) {
    if (container === undefined) continue;
    const requests = volumeRequests(container);
    if (!requests.ok) return { error: requests.error };
    for (const { name, driver, sizeMb = driver && RBD_SIZE_MB_DEFAULT } of requests.value) {
      const size =
        sizeMb === undefined ? { sizeMb: VOLUME_SIZE_MB_DEFAULT } : ({ sizeMb, isLimited: true } as const);
      volumes.push({
        name,
        ...size,
        ...(driver && { driver }),
        ...(container === linked ? { isLinked: true } : {}),
      });
    }
  }
  if (volumes.length > VOLUMES_PER_TASK_MAX)
    return { error: `A task may mount at most ${VOLUMES_PER_TASK_MAX} named volumes` };
  return volumes.length === 0 ? NONE : { volumes };
}
