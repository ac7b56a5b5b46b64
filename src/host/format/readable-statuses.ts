// Decodes the task statuses in events and in the state, for display.
import { decodeStatus } from "../../contract/codec/encoded-status.ts";
import type { Event } from "../../state/events.ts";

/** Returns the event with its status decoded. */
export function readableEvent(event: Event): Event {
  return event.kind === "TaskStatusUpdated"
    ? { ...event, status: readableStatus(event.status) as typeof event.status }
    : event;
}

/** Decodes an encoded status. Returns any other value unchanged. */
export function readableStatus(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  const bytes = encodedStatusBytes(value);
  if (bytes === null) return value;
  const { data, ...status } = value as { readonly data?: Uint8Array };
  const decoded = decodeStatus({ bytes, data: data ?? null });
  return decoded.ok ? { ...status, wire: decoded.value } : value;
}

/** Returns null unless the value is an encoded status. A task also has an encoded `wire`, but no uuid. */
function encodedStatusBytes(value: object): Uint8Array | null {
  if (!("wire" in value)) return null;
  const { wire } = value;
  if (typeof wire === "string") return "uuid" in value ? Buffer.from(wire, "latin1") : null;
  return wire instanceof Uint8Array ? wire : null;
}
