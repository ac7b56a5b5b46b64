// Subscribes to containerd's task events and resubscribes after a disconnect. Events in between are lost, so the
// listener is then notified to reconcile.
import type { Clock, Logger, Timer } from "../../../kernel/ports.ts";
import { RECONNECT_FIRST_MS, RECONNECT_MAX_MS } from "../limits.ts";
import type { Connection } from "./client/connection.ts";
import { type Envelope, subscribe, type TaskExit } from "./client/methods.ts";

export interface TaskListener {
  onExit(containerId: string, exitStatus: number): void;
  /** The exit of an exec process. */
  onProcessExit(processId: string, exitStatus: number): void;
  onOutOfMemory(containerId: string): void;
  /** Events may have been missed. */
  onGap(): void;
}

export interface TaskEvents {
  stop(): void;
}

export function listenToTasks(
  connection: Connection,
  listener: TaskListener,
  clock: Clock,
  logger: Logger,
): TaskEvents {
  let [stopped, backoffMs] = [false, RECONNECT_FIRST_MS];
  let cancel = (): void => undefined;
  let timer: Timer | undefined;
  const open = () => {
    const filters = [`namespace==${connection.namespace},topic~=^/tasks/`];
    const stream = connection.readStream(subscribe, { filters });
    cancel = () => stream.cancel();
    stream.on("metadata", () => {
      backoffMs = RECONNECT_FIRST_MS;
    });
    stream.on("data", (envelope: Envelope) => deliver(connection, listener, envelope));
    stream.on("error", (error) => {
      if (!stopped) logger.warn("runtime.containerd-event-stream-failed", { reason: error.message });
    });
    stream.on("close", reconnect);
    listener.onGap();
  };
  const reconnect = () => {
    if (stopped) return;
    timer = clock.after(backoffMs, open);
    backoffMs = Math.min(backoffMs * 2, RECONNECT_MAX_MS);
  };
  open();
  return {
    stop: () => {
      stopped = true;
      timer?.cancel();
      cancel();
    },
  };
}

function deliver(connection: Connection, listener: TaskListener, { topic, event }: Envelope): void {
  if (event === null) return;
  if (topic === "/tasks/exit") {
    const exit = connection.decode<TaskExit>("TaskExit", event.value);
    if (exit.id === exit.containerId) listener.onExit(exit.containerId, exit.exitStatus);
    else listener.onProcessExit(exit.id, exit.exitStatus);
  } else if (topic === "/tasks/oom") {
    listener.onOutOfMemory(connection.decode<{ containerId: string }>("TaskOOM", event.value).containerId);
  }
}
