// Warns that the data may be out of date, and links to the same page on the other masters.
import { useQuery } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { useLiveStatus } from "../api/live-updates.ts";
import { formatTimestamp } from "../format.ts";
import { toUrl, useUiLocation } from "../navigation.ts";

interface Member {
  readonly id: string;
  readonly apiAddress: string;
}

/** A normal leader election finishes within this time and needs no warning. */
const GRACE_PERIOD_MS = 2_000;

async function fetchMembers(): Promise<readonly Member[]> {
  const response = await fetch("/tepui/v1/status");
  return ((await response.json()) as { members: readonly Member[] }).members;
}

export function ConnectionBanner() {
  const { isConnected, leader, time } = useLiveStatus();
  const uiLocation = useUiLocation();
  const isHealthy = isConnected && leader !== null;
  const { data: members = [] } = useQuery({
    queryKey: ["members"],
    queryFn: fetchMembers,
    enabled: isHealthy,
  });
  const [isOverdue, setOverdue] = useState(false);
  useEffect(() => {
    setOverdue(false);
    const timer = isHealthy ? undefined : window.setTimeout(() => setOverdue(true), GRACE_PERIOD_MS);
    return () => window.clearTimeout(timer);
  }, [isHealthy]);
  if (isHealthy || !isOverdue) return null;
  const others = members.filter(({ apiAddress }) => apiAddress !== "" && apiAddress !== location.host);
  return (
    <p className="connection-banner" role="status">
      {isConnected ? "The cluster has no leader." : "Lost connection to this master. Reconnecting…"}{" "}
      {time > 0 && `Showing data as of ${formatTimestamp(time)}.`}{" "}
      {!isConnected && others.length > 0 && (
        <>
          Open this page on another master:{" "}
          {others.map(({ id, apiAddress }) => (
            <a key={id} href={`${location.protocol}//${apiAddress}${toUrl(uiLocation)}`}>
              {id}
            </a>
          ))}
        </>
      )}
    </p>
  );
}
