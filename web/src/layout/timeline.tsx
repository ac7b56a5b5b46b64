// The slider's track: the selected point in time, and marks for notable events.
import { type MouseEvent, useState } from "react";
import { useHistoryQuery } from "../api/history.ts";
import { useLiveStatus } from "../api/live-updates.ts";
import type { View } from "../api/views.ts";
import { formatDateTime, formatTime } from "../format.ts";

type Mark = View<"marks">["marks"][number];

/** Times are in milliseconds since the epoch. */
export interface TimeRange {
  readonly from: number;
  readonly to: number;
  readonly marks: readonly Mark[];
  /** The period has more events than `marks`. */
  readonly isSample: boolean;
  /** False until the bounds of the log have loaded. `from` is meaningless before that. */
  readonly isLoaded: boolean;
}

const MINUTE_MS = 60_000;

/** Returns the most recent part of the log. @param rangeMs 0 for the whole log */
export function useTimeRange(rangeMs: number): TimeRange {
  const { time } = useLiveStatus();
  const { data: span } = useHistoryQuery("span", {}, false);
  const to = Math.max(time, span?.last.time ?? 0);
  const first = span?.first.time ?? to;
  const from = Math.min(rangeMs === 0 ? first : Math.max(first, to - rangeMs), to - 1);
  const marksFrom = rangeMs === 0 ? "" : String(Math.floor(from / MINUTE_MS) * MINUTE_MS);
  const { data } = useHistoryQuery("marks", { limit: "200", from: marksFrom }, true);
  // One log entry can hold the same mark several times.
  const distinct = new Map(data?.marks.map((mark) => [`${mark.index}-${mark.text}`, mark]));
  const marks = [...distinct.values()].filter(({ wall }) => wall >= from && wall <= to);
  return { from, to, marks, isSample: data?.isSample === true, isLoaded: span !== null };
}

export interface TimelineProps {
  readonly range: TimeRange;
  /** The time in the URL; NaN when live or invalid. */
  readonly selected: number;
  /** The slider's position: `selected`, clamped to the range. */
  readonly position: number;
  readonly seek: (ms: number) => void;
}

/** The width of the slider's thumb, whose center indicates the time. */
const THUMB_PX = 16;
/** The pointer snaps to a mark within this fraction of the timeline's width. */
const SNAP_DISTANCE = 0.012;

export function Timeline({
  range: { from, to, marks, isSample, isLoaded },
  selected,
  position,
  seek,
}: TimelineProps) {
  const [hovered, setHovered] = useState<Mark | null>(null);
  const fractionOf = ({ wall }: Mark): number => (wall - from) / (to - from);
  const findNearestMark = ({ clientX, currentTarget }: MouseEvent): Mark | null => {
    const { left, width } = currentTarget.getBoundingClientRect();
    const pointer = (clientX - left - THUMB_PX / 2) / (width - THUMB_PX);
    const nearest = marks.toSorted(
      (a, b) => Math.abs(fractionOf(a) - pointer) - Math.abs(fractionOf(b) - pointer),
    )[0];
    return nearest !== undefined && Math.abs(fractionOf(nearest) - pointer) < SNAP_DISTANCE ? nearest : null;
  };
  const caption = hovered ?? marks.find(({ wall }) => wall === selected);
  return (
    <div className="timeline">
      <svg viewBox="0 0 1000 20" preserveAspectRatio="none" aria-hidden="true">
        {marks.map((mark) => (
          <rect
            key={`${mark.index}-${mark.text}`}
            className={mark === caption ? `${mark.severity} highlighted` : mark.severity}
            x={1_000 * fractionOf(mark) - 1}
            width="2"
            height="20"
          />
        ))}
      </svg>
      <input
        type="range"
        aria-label="Point in time"
        aria-valuetext={Number.isNaN(selected) ? "live" : formatDateTime(position)}
        min={from}
        max={to}
        step="any"
        disabled={!isLoaded}
        value={position}
        onChange={(event) => seek(Number(event.target.value))}
        onMouseMove={(event) => setHovered(findNearestMark(event))}
        onMouseLeave={() => setHovered(null)}
        // Deferred until the browser has moved the thumb to the pointer.
        onMouseUp={() => hovered !== null && window.setTimeout(() => seek(hovered.wall))}
      />
      {isSample && <small className="sample-note">Sample of events</small>}
      {caption !== undefined && (
        <p className="caption" style={{ left: `${Math.min(80, Math.max(20, 100 * fractionOf(caption)))}%` }}>
          <time>{formatTime(caption.wall)}</time> {caption.text}
        </p>
      )}
    </div>
  );
}
