// The paths of sandboxes, relative to the agent's work directory.

/**
 * `slaves/<agent>/frameworks/<framework>/executors/<executor>/runs/<container>`. Ids cannot contain a slash or be `..`.
 */
export function sandboxPath(
  agentId: string,
  frameworkId: string,
  executorId: string,
  containerId: string,
): string {
  return `slaves/${agentId}/frameworks/${frameworkId}/executors/${executorId}/runs/${containerId}`;
}

/** Finds the result of `sandboxPath` in a longer path. */
export const SANDBOX_IN_PATH = /slaves\/[^/]+\/frameworks\/[^/]+\/executors\/[^/]+\/runs\/[^/]+/;

export function standaloneSandboxPath(containerId: string): string {
  return `containers/${containerId}`;
}

/** The directory in a sandbox that holds the sandboxes of nested containers. */
export const NESTED_SANDBOXES = "containers";

export function nestedSandboxPath(parent: string, containerId: string): string {
  return `${parent}/${NESTED_SANDBOXES}/${containerId}`;
}

/** A symlink to the volume that holds a pod's nested sandboxes. It is beside the pod's sandbox, where no task can write. */
export function podVolumeLink(sandbox: string): string {
  return `${sandbox}.${NESTED_SANDBOXES}`;
}

/** The agent chooses a UUID for every container. */
const NESTED_PATH = /^(.*?\/(?:runs|containers)\/[\da-f-]{36})(?:\/containers\/[^/]+)*(?:\/containers)?$/s;

/** The top-level sandbox around a nested sandbox or around its parent directory. Any other path is returned unchanged. */
export function outermostSandbox(absolutePath: string): string {
  return NESTED_PATH.exec(absolutePath)?.[1] ?? absolutePath;
}
