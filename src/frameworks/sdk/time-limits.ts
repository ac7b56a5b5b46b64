// Extends the time limits of running tasks. It does not need a subscribed framework.
import type { NetworksOptions } from "./networks.ts";
import { connectToLeader } from "./transport/leader-client.ts";
import { callRoute } from "./transport/resource-request.ts";

/** The argument of `extendTasks`. */
export interface TaskExtension {
  /** The framework that launched the tasks. */
  readonly frameworkId: string;
  /** Tasks that have ended are skipped. */
  readonly taskIds: readonly string[];
  /** The new limit in whole seconds, counted from the start of each task. */
  readonly timeLimitSeconds: number;
}

/**
 * Gives running tasks a longer time limit, either all or none. It is safe to repeat.
 * @throws FrameworkError with status 409 if the limit exceeds the namespace's maximum or would delay waiting work
 */
export async function extendTasks(options: NetworksOptions, extension: TaskExtension): Promise<void> {
  const client = connectToLeader(options);
  try {
    await callRoute(client, {}, "PUT /tepui/v1/task-time-limits", { body: extension });
  } finally {
    client.close();
  }
}
