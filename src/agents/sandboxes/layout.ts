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

export function standaloneSandboxPath(containerId: string): string {
  return `containers/${containerId}`;
}

export function nestedSandboxPath(parent: string, containerId: string): string {
  return `${parent}/containers/${containerId}`;
}
