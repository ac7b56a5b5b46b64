// The recorded log that `tepui debug --ui` serves in place of a cluster. It is set before the first page renders.
import type { Recording } from "../../src/contract/auth/web-ui.ts";
import { wallTimeOf } from "./wall-time.ts";

let recording: Recording | null = null;

export function setRecording(served: Recording): void {
  recording = served;
}

/** Null if a master serves the web UI. */
export function currentRecording(): Recording | null {
  return recording;
}

export function isRecording(): boolean {
  return recording !== null;
}

/** A recording has no present, so its pages are always in the past, where they offer no actions. */
export function clampToRecording(at: string): string {
  if (recording === null) return at;
  const isLater = at === "" || at === "now" || (wallTimeOf(at) ?? 0) > recording.end;
  return isLater ? new Date(Math.ceil(recording.end)).toISOString() : at;
}
