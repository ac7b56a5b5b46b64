// Says that the pages show a recording, and that the selected point in time is outside the log.
import { useSearch } from "wouter/use-browser-location";
import type { Recording } from "../../../src/contract/auth/web-ui.ts";
import { useHistoryQuery } from "../api/history.ts";
import { latestIndex, useLiveStatus } from "../api/live-updates.ts";
import { formatDateTime } from "../format.ts";
import { currentRecording } from "../recording.ts";
import { useTimeZone } from "../time-zone.ts";
import { wallTimeOf } from "../wall-time.ts";

export function HistoryBanner() {
  const recording = currentRecording();
  const outside = useOutsideMessage(recording);
  return (
    <>
      {recording !== null && <RecordingBanner recording={recording} />}
      {outside !== null && (
        <p className="connection-banner" role="alert">
          {outside}
        </p>
      )}
    </>
  );
}

function RecordingBanner({ recording }: { readonly recording: Recording }) {
  const { name, start, end, lastIndex, isRedacted, damage } = recording;
  return (
    <section className="connection-banner" aria-label="Recording">
      <strong>Read-only recording</strong> {name}, from {formatDateTime(start)}. It ends on{" "}
      {formatDateTime(end)} ({useTimeZone()}) with entry {lastIndex}.
      {isRedacted && " Confidential values are redacted."}
      {damage.map((message) => ` ${message}.`)}
    </section>
  );
}

function useOutsideMessage(recording: Recording | null): string | null {
  // The pages get a time that is clamped to the recording.
  const at = new URLSearchParams(useSearch()).get("at") ?? "";
  const { time } = useLiveStatus();
  const { data: span } = useHistoryQuery("span", {}, false);
  if (span === null) return null;
  const ms = wallTimeOf(at) ?? Number.NaN;
  const index = /^\d{1,12}$/.test(at) ? Number(at) : Number.NaN;
  if (ms < span.first.time || index < span.first.index)
    return `The selected time is before the log starts on ${formatDateTime(span.first.time)}. Nothing earlier is known.`;
  const end = Math.ceil(recording?.end ?? Math.max(time, span.last.time, Date.now()));
  if (ms > end || index > Math.max(span.last.index, latestIndex()))
    return `The selected time is after the log ends on ${formatDateTime(end)}. Nothing later is known, so this page shows the last state.`;
  return null;
}
