// The hooks that differ between container kinds: what to do, and whom to notify, on start and exit. The lifecycle
// itself is shared: see supervisor/lifecycle.ts.

import type { ContainerRecord } from "../checkpoints/records.ts";
import type { ContainerExit, RuntimeFailureCode } from "../runtime.ts";
import type { Core } from "../supervisor/core.ts";

/** How a container terminated. */
export type ContainerOutcome =
  | { readonly kind: "exited"; readonly exit: ContainerExit }
  /** The container is gone and its exit status is unknown. */
  | { readonly kind: "vanished" }
  | { readonly kind: "not-launched"; readonly message: string; readonly code: RuntimeFailureCode }
  /** The container was terminated before it ran. */
  | { readonly kind: "cancelled" }
  /** The agent restarted during the launch. The container may have run, so it is not launched again. */
  | { readonly kind: "dropped" };

export interface LifecycleHooks {
  /** Called when the agent first learns that the container is running. */
  onStarted(core: Core, container: ContainerRecord): void;
  /** Called after an agent restart if the container is still running. */
  onRecovered(core: Core, container: ContainerRecord): void;
  /** Called after the container has been recorded as terminated, to notify its tasks or waiting clients. */
  onTerminated(core: Core, container: ContainerRecord, outcome: ContainerOutcome): void;
}
