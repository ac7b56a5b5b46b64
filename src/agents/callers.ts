// Tracks agent API clients that are waiting for a container to start or to exit.
import type { ContainerId } from "../kernel/ids.ts";
import { type Core, perform, type WaitingCaller } from "./core.ts";
import type { ExecutorReply } from "./effects.ts";
import type { ContainerRecord } from "./records.ts";

export function keepWaiting(core: Core, id: ContainerId, caller: WaitingCaller): void {
  core.callers.set(id, [...(core.callers.get(id) ?? []), caller]);
}

/** Responds to the clients that are waiting for the container to start. */
export function answerLaunch(core: Core, id: ContainerId, reply: ExecutorReply): void {
  const callers = core.callers.get(id) ?? [];
  core.callers.set(
    id,
    callers.filter(({ until }) => until !== "running"),
  );
  for (const { requestId, until } of callers) {
    if (until === "running") perform(core, { do: "reply", requestId, reply });
  }
}

/**
 * Responds to all waiting clients after the container's exit has been recorded.
 * @param waitStatus used if the record has no exit information
 */
export function answerWaits(core: Core, container: ContainerRecord, waitStatus: number | null = null): void {
  const callers = core.callers.get(container.containerId) ?? [];
  core.callers.delete(container.containerId);
  const exit = container.exit ?? (waitStatus === null ? undefined : { waitStatus });
  const reply: ExecutorReply = { status: 200, text: "", ...(exit === undefined ? {} : { exit }) };
  for (const { requestId } of callers) perform(core, { do: "reply", requestId, reply });
}
