// The overview's first card: what is wrong, most severe first.

import { useEffect, useState } from "react";
import { useView } from "../api/history.ts";
import { useLiveStatus } from "../api/live-updates.ts";
import { Icon } from "../components/icons.tsx";
import { Link } from "../components/link.tsx";
import { formatCause, formatCount, formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { masterProblems, type Problem } from "./master-problems.ts";
import { useMasters, useSelectedTime } from "./use-masters.ts";
import "./health.css";

/** How often the card asks whether a framework that is reconnecting counts as down. */
const RECONNECTING_POLL_MS = 2_000;

export function ProblemsCard() {
  const [isReconnecting, setReconnecting] = useState(false);
  const now = useSelectedTime(isReconnecting ? RECONNECTING_POLL_MS : undefined);
  const { at, namespace } = useUiLocation();
  const { connection } = useLiveStatus();
  const { masters, error: mastersError } = useMasters();
  const { data, error } = useView("problems", { now: String(now) });
  useEffect(() => {
    if (data !== null) setReconnecting((data.reconnecting ?? []).length > 0);
  }, [data]);
  const problems = [...(masters === null ? [] : masterProblems(masters, now)), ...(data?.problems ?? [])];
  const isOffline = connection !== "open" && connection !== "connecting";
  const isUnknown = (at === "" && isOffline) || (error ?? mastersError) !== null;
  return (
    <article className="wide problems" aria-label="Problems">
      {isUnknown ? (
        <Verdict
          icon="warning"
          title="Health unknown"
          text="This page cannot get current data from the master."
        />
      ) : problems.length > 0 ? (
        <h2>{formatCount(problems.length, "problem")}</h2>
      ) : masters === null || data === null ? (
        <Verdict icon="pending" title="Checking for problems…" text="" />
      ) : (
        <Verdict
          icon="healthy"
          title="No problems"
          text={`Masters, agents, and the services and jobs ${namespace === "" ? "that you can see" : `of ${namespace}`} ${at === "" ? "are" : "were"} healthy.`}
        />
      )}
      <ProblemList problems={problems} hasLinks />
    </article>
  );
}

interface VerdictProps {
  readonly icon: "healthy" | "warning" | "pending";
  readonly title: string;
  readonly text: string;
}

function Verdict({ icon, title, text }: VerdictProps) {
  return (
    <div className={`health-verdict is-${icon}`}>
      <Icon name={icon} />
      <h2>{title}</h2>
      <span>{text}</span>
    </div>
  );
}

interface ProblemListProps {
  readonly problems: readonly Problem[];
  readonly hasLinks?: boolean;
}

export function ProblemList({ problems, hasLinks = false }: ProblemListProps) {
  if (problems.length === 0) return null;
  const sorted = problems.toSorted(
    (a, b) => Number(a.severity === "warning") - Number(b.severity === "warning"),
  );
  return (
    <ul className="plain problem-list">
      {sorted.map(({ severity, text, view, id, since }) => (
        <li key={`${text} ${id}`}>
          <span className={`severity ${severity}`}>{severity === "critical" ? "Critical" : "Warning"}</span>
          {hasLinks ? (
            <Link page={id === undefined ? view : `${view}/${encodeURIComponent(id)}`}>
              {formatCause(text)}
            </Link>
          ) : (
            <span>{text}</span>
          )}
          {since !== undefined && <time>since {formatTimestamp(since)}</time>}
        </li>
      ))}
    </ul>
  );
}
