// The masters at the selected point in time.
import { useEffect, useState } from "react";
import { useView } from "../api/history.ts";
import { useLiveStatus } from "../api/live-updates.ts";
import { useUiLocation } from "../navigation.ts";
import { useMasterStatuses } from "./master-status.ts";
import { liveMasters, recordedMasters } from "./masters.ts";

const MINUTE_MS = 60_000;
const POLL_MS = 2_000;

const currentTime = (stepMs: number) => Math.floor(Date.now() / stepMs) * stepMs;

/** The selected time, or the current time in steps: deadlines pass in an idle cluster too. */
export function useSelectedTime(stepMs = MINUTE_MS): number {
  const { at } = useUiLocation();
  const [time, setTime] = useState(() => currentTime(stepMs));
  useEffect(() => {
    const timer = window.setInterval(() => setTime((last) => Math.max(last, currentTime(stepMs))), POLL_MS);
    return () => window.clearInterval(timer);
  }, [stepMs]);
  if (at === "") return time;
  // A log index has no time of its own.
  return /^\d+$/.test(at) ? 0 : Date.parse(at) || 0;
}

export function useMasters() {
  const isLive = useUiLocation().at === "";
  const now = useSelectedTime();
  const { connection } = useLiveStatus();
  const { data, error } = useView("masters", { namespace: "", now: String(now) });
  const statuses = useMasterStatuses(isLive ? POLL_MS : MINUTE_MS, connection === "open");
  if (data === null || statuses === undefined) return { masters: null, error } as const;
  const masters = isLive ? liveMasters(data, statuses) : recordedMasters(data, statuses.own);
  return { masters, statuses, error } as const;
}
