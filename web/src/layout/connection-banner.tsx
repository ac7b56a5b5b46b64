// Warns that the data may be out of date, and links to the same page on the other masters.

import { useEffect, useState } from "react";
import { useLiveStatus } from "../api/live-updates.ts";
import { formatTimestamp } from "../format.ts";
import { uiAddress, useMasterStatuses } from "../health/master-status.ts";
import { toUrl, useUiLocation } from "../navigation.ts";

/** A normal leader election finishes within this time and needs no warning. */
const GRACE_PERIOD_MS = 2_000;
const MEMBERS_REFRESH_MS = 60_000;
const WARNINGS = {
  open: "The cluster has no leader.",
  silent: "This master does not respond.",
  lost: "Lost connection to this master. Reconnecting…",
} as const;

export function ConnectionBanner() {
  const { connection, leader, time } = useLiveStatus();
  const uiLocation = useUiLocation();
  const isConnected = connection === "open";
  const isHealthy = isConnected && leader !== null;
  const statuses = useMasterStatuses(MEMBERS_REFRESH_MS, isConnected);
  const [isOverdue, setOverdue] = useState(false);
  useEffect(() => {
    setOverdue(false);
    const timer = isHealthy ? undefined : window.setTimeout(() => setOverdue(true), GRACE_PERIOD_MS);
    return () => window.clearTimeout(timer);
  }, [isHealthy]);
  if (connection === "denied")
    return (
      <p className="connection-banner" role="alert">
        The master denies you access: your credentials are revoked, expired or lack the permission.{" "}
        {time > 0 && `Showing data as of ${formatTimestamp(time)}.`}{" "}
        <button type="button" onClick={() => location.reload()}>
          Sign in again
        </button>
      </p>
    );
  if (isHealthy || !isOverdue || connection === "connecting") return null;
  const others =
    statuses?.own.members.filter(({ id, apiAddress }) => apiAddress !== "" && id !== statuses.own.self) ?? [];
  return (
    <p className="connection-banner" role="status">
      {WARNINGS[connection]} {time > 0 && `Showing data as of ${formatTimestamp(time)}.`}{" "}
      {!isConnected && statuses !== undefined && others.length > 0 && (
        <>
          Open this page on another master:{" "}
          {others.map(({ id, apiAddress }) => (
            <a
              key={id}
              href={`${location.protocol}//${uiAddress(statuses, id, apiAddress)}${toUrl(uiLocation)}`}
            >
              {id}
            </a>
          ))}
        </>
      )}
    </p>
  );
}
