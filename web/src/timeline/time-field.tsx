// A field into which the user types a time.
import { type FormEvent, useId, useState } from "react";
import { SAME_DAY_MS_MAX } from "../../../src/host/log-position/resolve.ts";
import { useLiveStatus } from "../api/live-updates.ts";
import { useUiLocation } from "../navigation.ts";
import { currentRecording } from "../recording.ts";
import { currentTimeZone } from "../time-zone.ts";
import { parseTime, type TypedTime } from "./parse-time.ts";

interface TimeFieldProps {
  readonly label: string;
  /** With `end`, "03:12" selects the end of that minute, so that everything that happened in it is included. */
  readonly selects: keyof TypedTime;
  /** Receives "" for the present. */
  readonly onTime: (at: string) => void;
}

export function TimeField({ label, selects, onTime }: TimeFieldProps) {
  const [text, setText] = useState("");
  const [isInvalid, setInvalid] = useState(false);
  const errorId = useId();
  const { at } = useUiLocation();
  const { time } = useLiveStatus();
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    const recording = currentRecording();
    const end = recording?.end ?? Math.max(time, Date.now());
    const now = recording === null ? end : end + SAME_DAY_MS_MAX;
    const typed = parseTime(text, { zone: currentTimeZone(), reference: Date.parse(at) || end, now });
    const isNow = text.trim().toLowerCase() === "now";
    setInvalid(typed === null && !isNow);
    if (isNow) onTime("");
    // A time after the end stays as typed, so that the page says where the log ends.
    else if (typed !== null)
      onTime(new Date(Math.max(typed.start, Math.min(typed[selects], end))).toISOString());
  };
  return (
    <form className="time-field" onSubmit={submit}>
      <label>
        {label}
        <input
          value={text}
          placeholder="e.g. 03:12"
          autoComplete="off"
          aria-invalid={isInvalid}
          aria-describedby={isInvalid ? errorId : undefined}
          onChange={(event) => setText(event.target.value)}
        />
      </label>
      <button type="submit" aria-label={`Go: ${label}`}>
        Go
      </button>
      {isInvalid && (
        <p id={errorId} role="alert">
          Enter a time such as 03:12, 3:12 pm or 2026-12-21 03:12.
        </p>
      )}
    </form>
  );
}
