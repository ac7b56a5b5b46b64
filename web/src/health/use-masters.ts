// The masters at the selected point in time.
import { useEffect, useState } from "react";
import { useView } from "../api/history.ts";
import { useLiveStatus } from "../api/live-updates.ts";
import { useUiLocation } from "../navigation.ts";
import { useMasterStatuses } from "./master-status.ts";
import { liveMasters, type MastersView, recordedMasters } from "./masters.ts";

const MINUTE_MS = 60_000;
const POLL_MS = 2_000;

const currentMinute = () => Math.floor(Date.now() / MINUTE_MS) * MINUTE_MS;

/** The selected time, or the current minute: deadlines pass in an idle cluster too. */
export function useSelectedTime(): number {
  const { at } = useUiLocation();
  const [minute, setMinute] = useState(currentMinute);
  useEffect(() => {
    const timer = window.setInterval(() => setMinute(currentMinute()), POLL_MS);
    return () => window.clearInterval(timer);
  }, []);
  if (at === "") return minute;
  // A log index has no time of its own.
  return /^\d+$/.test(at) ? 0 : Date.parse(at) || 0;
}

export function useMasters() {
  const isLive = useUiLocation().at === "";
  const now = useSelectedTime();
  const { connection } = useLiveStatus();
  const { data, error } = useView<MastersView>("masters", { namespace: "", now: String(now) });
  const statuses = useMasterStatuses(isLive ? POLL_MS : MINUTE_MS, connection === "open");
  if (data === null || statuses === undefined) return { masters: null, error } as const;
  const masters = isLive ? liveMasters(data, statuses) : recordedMasters(data, statuses.own);
  return { masters, statuses, error } as const;
}
