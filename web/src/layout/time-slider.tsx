// The footer that selects the point in time that all pages show: live, or any time in the log.

import { useEffect, useEffectEvent, useState } from "react";
import { useLiveStatus } from "../api/live-updates.ts";
import { Icon, type IconName } from "../components/icons.tsx";
import { formatTimestamp } from "../format.ts";
import { navigateTo, toUrl, useUiLocation } from "../navigation.ts";
import { isRecording } from "../recording.ts";
import { setTimeZone, TIME_ZONES, useTimeZone } from "../time-zone.ts";
import { wallTimeOf } from "../wall-time.ts";
import { Timeline, type TimelineProps, useTimeRange } from "./timeline.tsx";

const MINUTE_MS = 60_000;
/** The time ranges that the timeline can cover, in milliseconds; 0 is the whole log. */
const RANGES = [
  [15 * MINUTE_MS, "15 min"],
  [60 * MINUTE_MS, "1 hour"],
  [24 * 60 * MINUTE_MS, "1 day"],
  [7 * 24 * 60 * MINUTE_MS, "1 week"],
  [0, "All"],
] as const;

export function TimeSlider() {
  const uiLocation = useUiLocation();
  const [rangeMs, setRangeMs] = useState(0);
  const range = useTimeRange(rangeMs);
  const { from, to } = range;
  const isLive = uiLocation.at === "";
  const selected = wallTimeOf(uiLocation.at) ?? Number.NaN;
  const position = Number.isNaN(selected) ? to : Math.max(from, Math.min(to, selected));
  const seek = (ms: number): void =>
    navigateTo({ ...uiLocation, at: ms >= to ? "" : new Date(ms).toISOString() }, { replace: true });
  return (
    <footer className={isLive ? "time-slider" : "time-slider past"}>
      <PlaybackControls range={range} selected={selected} position={position} seek={seek} />
      <Timeline range={range} selected={selected} position={position} seek={seek} />
      <output>{isLive ? <LiveIndicator /> : formatPoint(uiLocation.at)}</output>
      {/* Always rendered, so that the timeline keeps its width during a drag. */}
      <div className="time-actions">
        <CopyLink url={toUrl(isLive ? { ...uiLocation, at: new Date(to).toISOString() } : uiLocation)} />
        <button type="button" disabled={isLive} onClick={() => navigateTo({ ...uiLocation, at: "" })}>
          {isRecording() ? "Go to the end" : "Back to live"}
        </button>
      </div>
      <select
        aria-label="Time range"
        value={rangeMs}
        onChange={(event) => setRangeMs(Number(event.target.value))}
      >
        {RANGES.map(([ms, title]) => (
          <option key={ms} value={ms}>
            {title}
          </option>
        ))}
      </select>
      <TimeZoneSelect />
    </footer>
  );
}

function formatPoint(at: string): string {
  return /^\d{1,12}$/.test(at) ? `Entry ${at}` : formatTimestamp(wallTimeOf(at) ?? Number.NaN);
}

const NOT_LIVE = {
  connecting: ["neutral", "Connecting"],
  silent: ["critical", "No response"],
  lost: ["critical", "Offline"],
  denied: ["critical", "No access"],
  open: ["warning", "No leader"],
} as const;

/** Says "Live" only while changes reach the page. */
function LiveIndicator() {
  const { connection, leader } = useLiveStatus();
  if (connection === "open" && leader !== null) return <span className="live">Live</span>;
  const [severity, text] = NOT_LIVE[connection];
  return <span className={`state ${severity}`}>{text}</span>;
}

/** The time that playback takes for the whole timeline. */
const PLAYBACK_MS = 60_000;
const STEP_MS = 250;

/** Steps between marks, or plays continuously. */
function PlaybackControls({ range: { from, to, marks }, position, seek }: TimelineProps) {
  const [isPlaying, setPlaying] = useState(false);
  const advance = useEffectEvent(() => {
    const next = position + ((to - from) * STEP_MS) / PLAYBACK_MS;
    if (next >= to) setPlaying(false);
    seek(next);
  });
  useEffect(() => {
    if (!isPlaying) return undefined;
    const timer = window.setInterval(() => advance(), STEP_MS);
    return () => window.clearInterval(timer);
  }, [isPlaying]);
  const togglePlayback = (): void => {
    // When live or at the end of a recording, playback starts at the beginning of the timeline.
    if (!isPlaying && position >= to) seek(from);
    setPlaying(!isPlaying);
  };
  const times = marks.map(({ wall }) => wall).sort((a, b) => a - b);
  const seekPrevious = (): void => {
    const previous = times.findLast((wall) => wall < position);
    if (previous !== undefined) seek(previous);
  };
  return (
    <div className="playback">
      <IconButton title="Previous event" icon="back" onClick={seekPrevious} />
      <IconButton
        title={isPlaying ? "Pause" : "Play"}
        icon={isPlaying ? "pause" : "play"}
        onClick={togglePlayback}
      />
      <IconButton
        title="Next event"
        icon="forward"
        onClick={() => seek(times.find((wall) => wall > position) ?? to)}
      />
    </div>
  );
}

interface IconButtonProps {
  readonly title: string;
  readonly icon: IconName;
  readonly onClick: () => void;
}

function IconButton({ title, icon, onClick }: IconButtonProps) {
  return (
    <button type="button" onClick={onClick} aria-label={title} title={title}>
      <Icon name={icon} />
    </button>
  );
}

const COPIED_MS = 1_500;

function CopyLink({ url }: { readonly url: string }) {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    const link = location.origin + url;
    // The Clipboard API is available only over HTTPS and on localhost.
    if (navigator.clipboard === undefined) window.prompt("Link to this point in time", link);
    else {
      await navigator.clipboard.writeText(link);
      setCopied(true);
      window.setTimeout(() => setCopied(false), COPIED_MS);
    }
  };
  return (
    <button type="button" onClick={() => void copy()} title="Copy a link to this point in time">
      <Icon name="copy" /> <span role="status">{isCopied ? "Copied" : "Link"}</span>
    </button>
  );
}

/** There are hundreds of time zones, so the full list renders only on hover or focus. */
function TimeZoneSelect() {
  const zone = useTimeZone();
  const [isExpanded, setExpanded] = useState(false);
  const shortList = [...new Set([...TIME_ZONES.slice(0, 2), zone])];
  return (
    <select
      aria-label="Time zone"
      value={zone}
      onPointerEnter={() => setExpanded(true)}
      onFocus={() => setExpanded(true)}
      onChange={(event) => setTimeZone(event.target.value)}
    >
      {(isExpanded ? TIME_ZONES : shortList).map((name) => (
        <option key={name} value={name}>
          {name === TIME_ZONES[0] && name !== "UTC" ? `Local: ${name}` : name}
        </option>
      ))}
    </select>
  );
}
