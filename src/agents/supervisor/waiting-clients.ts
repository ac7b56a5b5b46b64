// Tracks agent API clients that are waiting for a container to start or to exit.
import type { ContainerId } from "../../kernel/ids.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { type Core, emitEffect, type WaitingClient } from "./core.ts";
import type { CallReply } from "./effects.ts";

export function addWaitingClient(core: Core, id: ContainerId, client: WaitingClient): void {
  core.waitingClients.set(id, [...(core.waitingClients.get(id) ?? []), client]);
}

/** Responds to the clients that are waiting for the container to start. */
export function respondToLaunch(core: Core, id: ContainerId, reply: CallReply): void {
  const clients = core.waitingClients.get(id) ?? [];
  core.waitingClients.set(
    id,
    clients.filter(({ until }) => until !== "running"),
  );
  for (const { requestId, until } of clients) {
    if (until === "running") emitEffect(core, { do: "reply", requestId, reply });
  }
}

/**
 * Responds to all waiting clients after the container's exit has been recorded.
 * @param waitStatus used if the record has no exit information
 */
export function respondToWaits(
  core: Core,
  container: ContainerRecord,
  waitStatus: number | null = null,
): void {
  const clients = core.waitingClients.get(container.containerId) ?? [];
  core.waitingClients.delete(container.containerId);
  const exit = container.exit ?? (waitStatus === null ? undefined : { waitStatus });
  const reply: CallReply = { status: 200, text: "", ...(exit === undefined ? {} : { exit }) };
  for (const { requestId } of clients) emitEffect(core, { do: "reply", requestId, reply });
}
