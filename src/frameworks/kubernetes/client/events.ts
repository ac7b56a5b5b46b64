// The events that Tepui's controllers post.
import type { KubernetesObject, Manifest } from "./types.ts";

export interface EventText {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
}

/** An object of the core API group has one event for each suffix, which the next replaces. */
export function eventOf(
  kind: string,
  { metadata: { namespace = "default", name, uid } }: KubernetesObject,
  text: EventText,
  wallMs: number,
  suffix = "",
): Manifest {
  return {
    ...eventFields({ apiVersion: "v1", kind, namespace, name, uid }, text, wallMs),
    metadata: { namespace, name: `tepui.${uid}${suffix}` },
  };
}

/** An event without its metadata. */
export function eventFields(involvedObject: object, { type, reason, message }: EventText, wallMs: number) {
  const time = new Date(wallMs).toISOString();
  return {
    apiVersion: "v1",
    kind: "Event",
    involvedObject,
    type,
    reason,
    message,
    source: { component: "tepui" },
    firstTimestamp: time,
    lastTimestamp: time,
    count: 1,
  };
}
