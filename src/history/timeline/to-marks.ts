// Derives the marks of an event.
import { isFor } from "../../state/event-kinds/readers.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { MARK_TEXT_CHARACTERS_MAX } from "../limits.ts";
import { clusterMark } from "./cluster-marks.ts";
import type { LogPosition, Mark, MarkContent } from "./model.ts";
import { storeMarks } from "./store-marks.ts";
import { taskMark } from "./task-marks.ts";

const NONE: readonly Mark[] = [];

/** @param state the state before the event */
export function toMarks(event: Event, at: LogPosition, state: ClusterState): readonly Mark[] {
  if (isFor(event, "timeline", "store")) return storeMarks(event, state).map((each) => toMark(each, at));
  const content =
    (isFor(event, "timeline", "task") ? taskMark(event, state) : null) ?? clusterMark(event, state);
  return content === null ? NONE : [toMark(content, at)];
}

function toMark({ detail, ...content }: MarkContent, at: LogPosition): Mark {
  // A store's client decides the type of a message.
  if (typeof detail !== "string" || detail === "") return { ...content, ...at };
  const isLong = detail.length > MARK_TEXT_CHARACTERS_MAX;
  return { ...content, ...at, detail: isLong ? `${detail.slice(0, MARK_TEXT_CHARACTERS_MAX)}…` : detail };
}
